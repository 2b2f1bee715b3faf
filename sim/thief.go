package sim

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// In this file a thief has the key of a member, and tries each kind of change, record and message with it.

// loot marks everything that a thief makes up. lootAddress is an address with that mark.
const (
	loot        = "stolen"
	lootAddress = "fd00::dead:beef"
)

// In the figures of a run, these precede the type of a thief's message or record.
const (
	thiefSends = "a thief sends "
	thiefSigns = "a thief signs "
)

// thief is one act of a thief with the key of m, against the peer of another machine.
type thief struct {
	w      *World
	m, to  *machine
	random random.Source
}

// theft is something that a thief tries on an object.
type theft struct {
	name string
	try  func(thief, engine.Seen)
}

var thefts = []theft{
	{"a thief writes a spec", thief.writeSpec},
	{"a thief writes a result", thief.writeResult},
	{"a thief writes a result of its own object", thief.writeOwnResult},
	{"a thief claims a volume", thief.claimVolume},
	{"a thief signs a record", thief.signRecord},
	{"a thief proposes", thief.propose},
	{"a thief sends other messages", thief.sendOthers},
	{"a thief passes off a stub as a creation", thief.forgeStub},
	{"a thief rewrites its former logs", thief.rewriteFormerLogs},
}

func (t thief) act() {
	if list := t.m.core.List(""); len(list) > 0 {
		what, o := random.Pick(t.random, thefts), random.Pick(t.random, list)
		if o.Folded != nil {
			t.w.sometimes(what.name)
			what.try(t, o)
		}
	}
}

func (t thief) send(messages ...wire.Message) {
	for _, msg := range messages {
		t.w.sometimes(fmt.Sprintf("%s%T", thiefSends, msg))
		t.w.after(0, func() { t.to.receive(t.m.id, msg) })
	}
}

// seen returns the heads of the authorisation log that the thief claims to know: all, or those of some earlier time.
func (t thief) seen() []crdt.ID {
	log := t.m.core.AuthLog()
	if t.random.Chance(0.5) {
		return log.Seen(t.m.id)
	}
	rec, err := identity.ParseRecord(random.Pick(t.random, log.Since(0)))
	if err != nil {
		return nil
	}
	return []crdt.ID{rec.ID()}
}

func (t thief) change(o engine.Seen, author string, ops ...crdt.Op) crdt.Change {
	return crdt.Change{
		Object: crdt.Ref(o.Object.Key), Incarnation: o.Folded.ID(), Author: author, Auth: t.seen(), Ops: ops,
		HLC: uint64(t.m.clock().UnixMilli()) << 16, Nonce: t.random.Uint64(), Level: replica.Level(),
	}
}

// specChange returns a change that would create, edit, stop or delete an object.
func (t thief) specChange(o engine.Seen) crdt.Change {
	image := crdt.Op{Kind: crdt.OpSet, Path: "spec.containers.app.image", Value: api.Str("localhost/" + loot)}
	ch := t.change(o, random.Pick(t.random, []string{"user:" + adminUser, "user:" + removedUser, o.Folded.Creator()}))
	ch.Parents = o.Folded.Heads()

	switch t.random.IntN(5) {
	case 0:
		ch.Object, ch.Incarnation, ch.Parents = crdt.Ref(podKey(t.random.IntN(podNames))), crdt.ID{}, nil
		ch.Ops = []crdt.Op{{Kind: crdt.OpCreate}, image}
	case 1:
		ch.Ops = []crdt.Op{image}
	case 2:
		ch.Ops = []crdt.Op{{Kind: crdt.OpSet, Path: "spec.labels.trust", Value: api.Str(loot)}}
	case 3:
		ch.Ops = []crdt.Op{{Kind: crdt.OpSet, Path: "lifecycle.machine", Value: api.Str(loot)}}
	default:
		ch.Ops = []crdt.Op{{Kind: crdt.OpDelete}}
	}
	ch.Message = loot
	return ch
}

func (t thief) writeSpec(o engine.Seen) { t.m.slip(t.to, t.specChange(o), t.random) }

// lies returns the outputs with which a thief would redirect an object. Each step gets those of its loop.
func (t thief) lies() api.Fields {
	return api.Fields{
		"status.machine": api.Str(t.m.name), "status.images.app": api.Str("sha256:" + loot), "status.address": api.Str(lootAddress),
		"status.network.namespace": api.Str("/" + loot), "status.volumes.data": api.Str("/" + loot),
		"status.prefix": api.Str(lootAddress + "/128"), "status.target": api.Str(t.m.name), "status.unknown": api.Str(loot),
	}
}

// writeResult overwrites the result of a step, with the reads that make it look current.
func (t thief) writeResult(o engine.Seen) {
	steps := o.Kind.Graph.Downward()
	if len(steps) == 0 {
		return
	}
	step, kind := random.Pick(t.random, steps), o.Object.Key.Kind
	loop, old := kinds.Catalog().StepOwner(kind, step), o.Object.Results[step]

	out := t.lies()
	maps.DeleteFunc(out, func(path, _ string) bool {
		owner := kinds.Catalog().OwnerOf(kind, path)
		return (owner != loop && owner != api.People) || (path == "status.address" && o.Kind.Table.IsMachine)
	})
	for path, value := range old.Outputs {
		if !out.Has(path) {
			out[path] = value
		}
	}

	reg := crdt.Register{
		Attempt: old.Attempt + random.Pick(t.random, []uint64{1, 1000, 1 << 60}), Phase: crdt.PhaseDone, Reads: old.Reads,
		Executor: t.m.id, Outputs: out, Message: loot,
	}
	t.m.slip(t.to, t.change(o, api.LoopAuthor+loop, crdt.Op{Kind: crdt.OpResult, Path: step, Register: &reg}), t.random)
}

// writeOwnResult is writeResult for an object that is or was on the stolen machine.
func (t thief) writeOwnResult(engine.Seen) {
	own := slices.DeleteFunc(t.m.core.List("Pod"), func(o engine.Seen) bool {
		return o.Folded == nil || !t.w.check.placed[placement{o.Object.ID, t.m.name}]
	})
	if len(own) > 0 {
		t.writeResult(random.Pick(t.random, own))
	}
}

// claimVolume claims a volume with a term that no later claim could exceed, in its own name or in another's.
func (t thief) claimVolume(engine.Seen) {
	for _, o := range t.m.core.List("Volume") {
		name := random.Pick(t.random, []string{t.m.name, t.to.name})
		if o.Folded == nil || (name == t.m.name && t.w.check.placed[placement{o.Object.ID, name}]) {
			continue // it would only ruin its own volume
		}

		at := api.Child("status.claims", name)
		reg := crdt.Register{Attempt: 1 << 30, Phase: crdt.PhaseDone, Executor: t.m.id, Message: loot, Outputs: api.Fields{
			at + ".machine": api.Str(t.m.name), at + ".term": api.Int(1 << 62), at + ".note": api.Str(loot),
		}}
		t.m.slip(t.to, t.change(o, "loop:volume", crdt.Op{Kind: crdt.OpResult, Path: api.LoopStep("volume", name), Register: &reg}), t.random)
	}
}

func (t thief) signRecord(engine.Seen) {
	trust, accomplice := t.m.core.Trust(), publicOf(newKey(t.w.cfg.Seed, loot))
	set := trust.Voters()
	body := random.Pick(t.random, []identity.Body{
		identity.Admit{PublicKey: accomplice, Name: loot},
		identity.Grant{TokenKey: accomplice, Sponsor: t.m.id, ExpiresUnixMillis: 1 << 45, Note: loot},
		identity.Remove{Machine: t.to.id, Reason: loot, Distrust: true},
		identity.Replace{Admit: identity.Admit{PublicKey: accomplice, Name: t.to.name}, Remove: identity.Remove{Machine: t.to.id, Reason: loot}},
		identity.Rename{Machine: t.to.id, Name: loot},
		identity.Voters{VoterSet: identity.VoterSet{Epoch: set.Epoch + 1, Previous: set.ID(), Seats: []identity.Seat{t.m.core.Seat()}}},
		identity.Lock{Recovery: accomplice, Admin: t.w.ranks.newAdmin(loot)},
		t.w.ranks.newAdmin(removedUser),
		identity.UserChange{Name: adminUser, Remove: true},
		identity.Demote{},
		identity.Unknown{Kind: 200, Raw: []byte(loot)},
	})
	if _, again := body.(identity.Demote); again && !knowsAsMember(t.to, t.m) {
		return // it would believe it, and refuse the true one
	}

	rec, err := identity.SignRecord(trust.Cluster(), t.m.key, t.seen(), identity.ClockAt(t.m.clock()), body)
	if err != nil {
		t.w.fail(15, "the thief can't sign its record: %v", err)
		return
	}
	t.w.sometimes(fmt.Sprintf("%s%T", thiefSigns, body))
	t.send(wire.AuthRecords{Records: [][]byte{rec.Bytes()}})
}

// propose asks a voter for the lease of an object that was never on the stolen machine, or for the choice of the next voters.
func (t thief) propose(o engine.Seen) {
	key := random.Pick(t.random, []string{voters.LeaseKey(o.Object.ID), voters.TicketKey(loot), "voters"})
	if t.w.check.placed[placement{o.Object.ID, t.m.name}] || !knowsAsMember(t.to, t.m) {
		return
	}

	b := quorum.Ballot{Epoch: t.to.core.Voters().Epoch, Counter: 1 << 20, Machine: t.m.id, Nonce: thiefNonce}
	t.send(
		wire.Propose{Key: key, Request: quorum.Request{Phase: quorum.Prepare, Ballot: b}},
		wire.Propose{Key: key, Request: quorum.Request{Phase: quorum.Accept, Ballot: b, Value: []byte(loot)}},
	)
}

// thiefNonce marks a thief's ballots.
const thiefNonce = 0xdeadbeef

// sendOthers sends each remaining type of message, with false contents.
func (t thief) sendOthers(o engine.Seen) {
	if slices.Contains(t.to.core.Voters().Machines(), t.m.id) {
		return // it has an old disk, and takes the thief for a voter
	}
	set, heads, victim := t.to.core.Voters(), t.to.core.Heads(), random.Pick(t.random, t.w.members())
	ballot := quorum.Ballot{Epoch: set.Epoch, Counter: 1, Machine: t.to.id}
	key, token := voters.LeaseKey(o.Object.ID), t.m.core.Seat().Token
	actor, ranges := t.to.disk.HighWater().Actor, []crdt.Range{{Actor: t.to.disk.HighWater().Actor, From: 1, To: 1 << 40}}

	t.send(
		wire.Candidate{Set: set.ID(), Token: token, Signature: identity.SignSeat(t.m.key, t.m.core.Trust().Cluster(), set.ID(), token)},
		wire.Vote{Machine: victim.id, Silent: true, Epoch: set.Epoch}, wire.Ask{Machine: victim.id, Epoch: set.Epoch},
		wire.Answered{Key: key, Reply: quorum.Reply{Phase: quorum.Accept, Ballot: ballot, OK: true}},
		wire.Copy{Set: set.ID(), Registers: []wire.Register{{Key: key, Acceptor: quorum.Acceptor{Accepted: ballot, Value: []byte(loot)}}}},
		wire.CopyAsk{Set: set.ID()}, wire.AuthOffer{Reply: true},
		wire.Ack{Heads: heads}, wire.Have{Heads: random.Heads(t.random, heads)}, wire.Vector{Heads: random.Heads(t.random, heads)},
		wire.Prune{Actor: actor}, wire.Graft{Ranges: ranges}, wire.Pull{Ranges: ranges},
		wire.Digest{}, wire.Sums{Heads: &crdt.Sums{}, Compacted: &crdt.Sums{}},
		wire.CompactedOffer{Sets: map[crdt.Segment]wire.Standing{{Actor: actor}: {Settled: true}}},
		wire.CompactedPull{Segments: []crdt.Segment{{Actor: actor}}},
	)
}

// forgeStub makes peers wait for the creation of an object, or for the zero ID. It then shows them a compacted entry with that ID.
func (t thief) forgeStub(o engine.Seen) {
	id, reg := o.Folded.ID(), crdt.Register{Attempt: 1, Phase: crdt.PhaseDone, Executor: t.m.id, Message: loot}
	waiter := t.change(o, "loop:image", crdt.Op{Kind: crdt.OpResult, Path: "image", Register: &reg})
	if t.random.Chance(0.5) {
		id, waiter.Auth = crdt.ID{}, []crdt.ID{{1}}
	} else {
		waiter.Object.Name = "other"
	}

	birth := crdt.Birth{PublicKey: publicOf(t.m.key), Nonce: t.random.Uint64()}
	b := crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{waiter.Encode(), crdt.StubOf(id)}}
	statement := crdt.Compacted{PublicKey: birth.PublicKey, Nonce: birth.Nonce, Seqs: crdt.Seqs{{From: 2, To: 2}}}
	t.w.check.hostile[b.Actor] = true
	t.send(
		wire.CompactedLogs{Statements: [][]byte{crdt.SignCompacted(statement, t.m.signer()).Encode()}},
		wire.Push{Batches: [][]byte{crdt.SignBatch(b, t.m.signer()).Encode()}, Fresh: true},
	)
}

// rewriteFormerLogs forks or continues a log that the machine wrote as a manager, or declares it compacted.
func (t thief) rewriteFormerLogs(o engine.Seen) {
	former := t.to.core.Trust().FormerLogs(t.m.id)
	if len(former) == 0 {
		return
	}
	actor := random.Pick(t.random, slices.SortedFunc(maps.Keys(former), crdt.ActorID.Compare))
	birth, ok := t.m.core.Birth(actor)
	if !ok {
		return
	}
	t.w.sometimes("a former log is attacked")

	ch, end := t.specChange(o), former[actor]
	fork := crdt.Batch{Actor: actor, First: 1, Birth: &birth, Changes: [][]byte{ch.Encode()}}
	astray := crdt.Batch{Actor: actor, First: end.Seq + 1, Prev: crdt.ID{1}, Changes: [][]byte{ch.Encode()}}
	more := crdt.Batch{Actor: actor, First: end.Seq + 1, Prev: end.Hash, Changes: [][]byte{ch.Encode()}}
	chosen := random.Pick(t.random, []crdt.Batch{fork, astray, more})
	if chosen.Prev == end.Hash {
		t.w.check.hostile[actor] = true
	}
	all := crdt.Compacted{PublicKey: birth.PublicKey, Nonce: birth.Nonce, Seqs: crdt.Seqs{{From: 1, To: end.Seq}}}
	t.send(
		wire.Push{Batches: [][]byte{crdt.SignBatch(chosen, t.m.signer()).Encode()}, Fresh: true},
		wire.Push{Batches: t.forkBesideTruth(actor, ch)},
		wire.CompactedLogs{Statements: [][]byte{crdt.SignCompacted(all, t.m.signer()).Encode()}},
	)
}

// forkBesideTruth returns the last true batch of a former log, after one that has the entry before it and then a false one. It
// returns nil if the log is too short.
func (t thief) forkBesideTruth(actor crdt.ActorID, forged crdt.Change) [][]byte {
	stored := func(seq uint64) (b crdt.Batch, ok bool) {
		raws := t.m.disk.ReadRange(crdt.Range{Actor: actor, From: seq, To: seq}, 1)
		if len(raws) == 0 {
			return b, false
		}
		b, err := crdt.DecodeBatch(raws[0])
		return b, err == nil
	}

	last, ok := stored(t.to.core.Trust().FormerLogs(t.m.id)[actor].Seq)
	if !ok || last.First < 2 {
		return nil
	}
	fork, ok := stored(last.First - 1)
	if !ok {
		return nil
	}
	fork.Changes = append(slices.Clone(fork.Changes), forged.Encode())
	return [][]byte{crdt.SignBatch(fork, t.m.signer()).Encode(), last.Encode()}
}
