package replica

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer/wire"
)

// Level returns the highest level of changes that this program writes and folds.
func Level() uint32 { return kinds.Catalog().Level() }

// journal holds the logs of all actors, and the state that is folded from them.
type journal struct {
	c     *Replica
	log   *crdt.Log
	state *crdt.State
	clock crdt.Clock
	actor crdt.ActorID // own; zero until this core begins a log or continues one
	birth crdt.Birth
	// turn holds the own changes of this turn, which are not yet signed as a batch.
	turn   [][]byte
	urgent bool           // not all of those are interim
	before crdt.HighWater // own head before the start
	recent recent
	// machines caches the machine of each actor.
	machines map[crdt.ActorID]crdt.MachineID
	resumed  bool // started from a checkpoint
	// recall is the lowest clock reading of the recent results, as saved in the checkpoint.
	recall uint64
	// since is the number of changes folded since the last checkpoint.
	since int
	// unreadable is the number of own changes that were dropped, since others could not read them.
	unreadable int
	// unsaved is the number of bytes of objects at rest that the last checkpoint was to take out of
	// memory. That may have failed, or be in progress.
	unsaved int
	// folded is how far each actor's log was judged. Later entries wait for authorisation.
	folded crdt.Heads
}

func newJournal(c *Replica) (*journal, error) {
	j := &journal{c: c, machines: map[crdt.ActorID]crdt.MachineID{}}
	return j, j.clear()
}

// clear resets the log and the state.
func (j *journal) clear() (err error) {
	if j.log, err = crdt.NewLog(crdt.LogConfig{HashAt: j.c.cfg.HashAt}); err != nil {
		return err
	}
	j.state, err = j.newState()
	j.recent, j.since, j.folded = recent{}, 0, crdt.Heads{}
	return err
}

// newState returns an empty state with the rules of this cluster.
func (j *journal) newState() (*crdt.State, error) {
	owners := j.c.cfg.Ownership
	return crdt.NewState(crdt.Config{
		Level: j.c.cfg.Level, Owner: owners.Field, StepOwner: owners.Step, SpecOwner: owners.Spec, Parent: api.OwnerParent,
		Permits: j.c.turn.Trust.Permits, Open: j.c.cfg.Warm, Recall: j.entry,
		ByMember: func(at crdt.Place) bool { return j.c.turn.Trust.Known.ByMember(at) },
	})
}

// Fold folds changes by the rules of this cluster, apart from the state.
func (c *Replica) Fold(changes []wire.Change) (*crdt.State, error) {
	state, err := c.journal.newState()
	if err != nil {
		return nil, err
	}
	for _, ch := range changes {
		ch.At.Machine = c.journal.machine(ch.At.Actor)
		state.Apply(ch.Change, ch.ID)
	}
	return state, nil
}

// entry reads a change from the log again.
func (j *journal) entry(e crdt.Entry) (crdt.Change, crdt.ID, error) {
	raws, err := j.c.cfg.Stored(crdt.Range{Actor: e.Actor, From: e.Seq, To: e.Seq}, 1)
	if err != nil {
		return crdt.Change{}, crdt.ID{}, err
	}
	for _, raw := range raws {
		b, err := crdt.DecodeBatch(raw)
		if err != nil || e.Seq < b.First || e.Seq > b.Last() {
			continue
		}
		if ch := wire.DecodeChanges(b)[e.Seq-b.First]; ch.Readable {
			ch.At.Machine = j.machine(e.Actor)
			return ch.Change, ch.ID, nil
		}
	}
	return crdt.Change{}, crdt.ID{}, errors.New("the disk does not hold it")
}

// load folds the disk's log. It returns the objects in it, except those that came with a checkpoint
// and have not changed since. It passes the checkpoint's notes on objects to noted, which reports
// whether some of the object's results are among the latest.
func (j *journal) load(rec Recovery, noted func(crdt.Ref, string) (bool, error)) (changed map[crdt.Ref]bool, err error) {
	if err := j.loadForks(rec.Local); err != nil {
		return nil, err
	}
	if j.resumed, changed, err = j.resume(rec, noted); err != nil {
		return nil, err
	}
	if !j.resumed {
		if err := errors.Join(j.clear(), j.loadForks(rec.Local)); err != nil {
			return nil, err
		}
		changed = map[crdt.Ref]bool{}
		j.before, err = rec.Batches(j.takeStored(changed))
	}
	j.reuseLog(rec.Witness)
	return changed, err
}

// reuseLog continues the previous own log if the disk ends where the witness says. Then no later entry
// of it can exist anywhere.
func (j *journal) reuseLog(witness crdt.HighWater) {
	_, refused := j.log.Refused(witness.Actor)
	if witness == j.before && witness.Head == j.log.Head(witness.Actor) && !refused {
		j.actor = witness.Actor
	}
}

// takeStored returns a function that accepts a batch from the disk, and records the objects that it
// changes.
func (j *journal) takeStored(changed map[crdt.Ref]bool) func(crdt.Batch) error {
	note := func(ref crdt.Ref) { changed[ref] = true }
	return func(b crdt.Batch) error {
		a, err := j.log.Accept(b)
		if err != nil {
			return fmt.Errorf("entry %d of actor %s: %w", b.First, b.Actor, err)
		}
		if len(a.Changes) > 0 {
			j.fold(b, wire.DecodeChanges(b)[a.From-b.First:][:len(a.Changes)], note)
			j.state.Park()
		}
		return nil
	}
}

// fold applies accepted changes of a batch to the state. It calls changed after each change that has
// an effect, with its object.
func (j *journal) fold(b crdt.Batch, changes []wire.Change, changed func(crdt.Ref)) {
	machine := j.writer(b)
	for i := range changes {
		ch := &changes[i]
		if ch.Readable {
			j.clock.Observe(ch.HLC, j.c.turn.Now.UnixMilli())
		}
		ch.At.Machine = machine
		switch {
		case j.c.Covers(b.Actor, ch.At.Seq) && j.c.turn.Trust.Known.ByMember(ch.At):
			// A stub can have any ID, but a member has created nothing that others could wait for.
		case j.c.Covers(b.Actor, ch.At.Seq):
			j.c.compaction.passed(crdt.SegmentOf(b.Actor, ch.At.Seq), ch.ID)
		case ch.Readable: // unreadable changes are stored and relayed, but never folded
			j.apply(ch.Change, ch.ID, changed)
		}
	}
}

func (j *journal) apply(ch crdt.Change, id crdt.ID, changed func(crdt.Ref)) {
	j.since++
	j.recent.note(j.c, ch)
	a := j.state.Apply(ch, id)
	if !a.Unjudged {
		j.folded[ch.At.Actor] = ch.At.Head
	}
	if a.Released > 0 || a.Outcome == crdt.Took || a.Outcome == crdt.Declined {
		changed(a.Object)
	}
}

// accept adds a verified batch of another actor. It reports whether the batch had new entries, and
// calls changed like fold.
func (j *journal) accept(in *wire.Decoded, changed func(crdt.Ref)) (crdt.Accepted, bool) {
	b := in.Batch
	if j.leaps(in) || !j.hasRoom(in) { // anti-entropy sends it again
		return crdt.Accepted{Head: j.log.Head(b.Actor)}, false
	}
	head := j.log.Head(b.Actor)
	a, err := j.log.Accept(b)
	switch {
	case err != nil:
		return a, false
	case a.Verdict == crdt.Equivocation:
		j.convict(b, a)
		return a, false
	case a.Verdict != crdt.New && a.Verdict != crdt.Overlap:
		return a, false
	}
	if a.Verdict == crdt.Overlap { // keep the stored entries: the sender may have compacted more of them, or claim so
		j.c.turn.Out.Commit.Batches = append(j.c.turn.Out.Commit.Batches, b.After(head))
	} else {
		j.c.turn.Out.Commit.Batches = append(j.c.turn.Out.Commit.Batches, b)
	}
	j.c.compaction.arrived(b.Actor, a.From, a.Head.Seq)
	j.fold(b, in.Changes[a.From-b.First:][:len(a.Changes)], changed)
	return a, true
}

// leaps reports whether a change in the batch uses up too many numbers that later ones continue.
func (j *journal) leaps(in *wire.Decoded) bool {
	for i := range in.Changes {
		ch := &in.Changes[i]
		if !ch.Readable {
			continue
		}
		if by := ch.Leap(); by > 0 && by > j.log.Entries()+uint64(len(in.Changes)) {
			return true
		}
	}
	return false
}

// hasRoom reports whether the batch's changes have room to wait for missing ones.
func (j *journal) hasRoom(in *wire.Decoded) bool {
	if j.state.HasRoom(len(in.Changes)) {
		return true
	}
	var changes []crdt.Change
	var ids []crdt.ID
	for i := range in.Changes {
		if ch := &in.Changes[i]; ch.Readable {
			changes, ids = append(changes, ch.Change), append(ids, ch.ID)
		}
	}
	return j.state.Admits(changes, ids)
}

// writer returns the machine that wrote a batch.
func (j *journal) writer(b crdt.Batch) crdt.MachineID {
	if b.Birth != nil {
		return crdt.MachineIDOf(b.Birth.PublicKey)
	}
	return j.machine(b.Actor)
}

// machine returns the machine of an actor; zero if its log is unknown.
func (j *journal) machine(actor crdt.ActorID) crdt.MachineID {
	m, known := j.machines[actor]
	if pub, ok := j.log.Key(actor); !known && ok {
		m = crdt.MachineIDOf(pub)
		j.machines[actor] = m
	}
	return m
}

// standing returns the digest of what decides which folded entries are valid: the tables of owners
// and the authorisation records. A checkpoint with another digest is refused.
func (j *journal) standing() crdt.ID {
	h := sha256.New()
	h.Write(j.c.cfg.Ownership.Digest[:])
	for _, actor := range sortedActors(j.folded) {
		h.Write(actor[:])
		for _, id := range j.c.turn.Trust.Known.Standing(crdt.Place{Machine: j.machine(actor), Actor: actor, Head: j.folded[actor]}) {
			h.Write(id[:])
		}
	}
	return crdt.ID(h.Sum(nil))
}

// write appends a change to the own log and returns its ID. It folds the change at once, so that
// the rest of the turn sees it, and calls changed like fold. seal signs the turn's changes as a
// batch.
func (j *journal) write(ch crdt.Change, changed func(crdt.Ref)) crdt.ID {
	for len(ch.Parents) > crdt.MaxParents {
		ch.Parents = ch.Rest(j.write(ch.Merge(), changed))
	}
	j.c.former.leave()
	j.born()
	ch.At = crdt.Place{Machine: j.c.turn.Self.ID, Actor: j.actor, Head: crdt.Head{Seq: j.ownSeq() + 1}}
	ch.HLC = max(j.clock.Now(j.c.turn.Now.UnixMilli()), j.state.Later(&ch))
	ch.Nonce = j.c.turn.Random.Uint64()
	ch.Level = kinds.Catalog().LevelOf(ch.Object.Kind)
	ch.Auth = j.c.turn.Trust.Seen(j.c.turn.Self.ID)
	raw := ch.Encode()
	if _, err := crdt.DecodeChange(raw); err != nil {
		j.unreadable++ // callers check before; otherwise the states of other peers would differ from here on
		return crdt.ID{}
	}
	id := crdt.ChangeID(j.actor, raw)
	j.turn, j.urgent = append(j.turn, raw), true
	j.apply(ch, id, changed)
	return id
}

// born begins a new own log, unless this core continues an old one.
func (j *journal) born() {
	if !j.actor.IsZero() {
		return
	}
	j.birth = crdt.Birth{PublicKey: j.c.cfg.PublicKey, Nonce: j.c.turn.Random.Uint64(), Before: j.before.Actor, BeforeHead: j.before.Head}
	j.actor = j.birth.ActorID()
}

// sealBytes is the size at which a batch of own changes is full. Even with the change that exceeds
// it, the batch stays far below the limit of other peers.
const sealBytes = crdt.MaxBatch / 2

// seal signs the turn's own changes as one batch, or as a few if they are many or large.
func (j *journal) seal() {
	turn := j.turn
	j.turn = nil
	for len(turn) > 0 {
		n := 0
		for size := 0; n < min(len(turn), crdt.MaxEntries) && size < sealBytes; n++ {
			size += len(turn[n])
		}
		j.sealBatch(turn[:n:n])
		turn = turn[n:]
	}
	j.urgent = false
}

func (j *journal) sealBatch(changes [][]byte) {
	head := j.log.Head(j.actor)
	b := crdt.Batch{Actor: j.actor, First: head.Seq + 1, Prev: head.Hash, Changes: changes}
	if b.First == 1 {
		b.Birth = &j.birth
	}
	b = crdt.SignBatch(b, j.c.cfg.Sign)
	a, err := j.log.Accept(b)
	if err != nil {
		panic(fmt.Sprintf("own batch refused by the own log: %v", err))
	}
	j.folded[j.actor] = b.Head()
	j.c.turn.Out.Commit.Batches = append(j.c.turn.Out.Commit.Batches, b)
	j.c.turn.Out.Commit.HighWater = crdt.HighWater{Actor: j.actor, Head: a.Head}
	j.c.spread.push(b, a.Head, j.urgent)
	j.c.compaction.own.wrote(b)
}

// ownSeq returns the sequence number of the last own change, sealed or not.
func (j *journal) ownSeq() uint64 { return j.log.Head(j.actor).Seq + uint64(len(j.turn)) }
