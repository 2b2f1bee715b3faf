package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// checker records what happens in the whole cluster, which no peer can see, and checks the
// invariants after each turn.
type checker struct {
	w *World
	// entries holds the hashes of all entries that were ever durable or sent, by actor.
	entries map[crdt.ActorID][]crdt.ID
	changes map[crdt.ID]said
	// owners maps each actor to its machine.
	owners map[crdt.ActorID]crdt.MachineID
	// states holds the state that belongs to given heads, and the first machine that had it.
	states map[atLevel]seenState
	// chosen maps the ID of each voter set to the ID of the set that its voters chose as the next
	// one.
	chosen map[crdt.ID]crdt.ID
	// fences holds the last fencing number of each leased pod, by identity.
	fences map[string]fenceSeen
	acks   []*ack
	// hostile holds the actors that sign two histories.
	hostile map[crdt.ActorID]bool
	// damages holds when a disk last lost data.
	damages map[*machine]time.Duration
	// looked holds the last version of each machine's copy of an object.
	looked   map[lookedAt][]*crdt.Object
	written  map[crdt.Ref]int // entries by object
	total    int
	restless api.Key              // the last object that was not at rest
	spent    map[spender]spending // by loop, in each life of a store
	// counted holds the containers that a rollout has counted as available, by machine and ID, with their pods' edits.
	counted map[[2]string]editsSeen
	// placed holds the machines on which objects ever were. misled is true once a peer has taken a thief for a manager.
	placed map[placement]bool
	misled bool
	// deleted holds the incarnations of which a deletion was seen.
	deleted map[crdt.ID]bool
}

// said describes a change that was seen.
type said struct {
	author string
	ref    crdt.Ref
	actor  crdt.ActorID
	seq    uint64
	// of is the incarnation that the change deletes, or zero.
	of      crdt.ID
	creates bool
	// onFork means that it is in a hostile log, or builds on such a change. It loses its effect if that log is refused.
	onFork bool
}

type seenState struct {
	hash crdt.ID
	by   string
}

func newChecker(w *World) *checker {
	return &checker{
		w: w, entries: map[crdt.ActorID][]crdt.ID{}, changes: map[crdt.ID]said{}, owners: map[crdt.ActorID]crdt.MachineID{},
		states: map[atLevel]seenState{}, chosen: map[crdt.ID]crdt.ID{}, hostile: map[crdt.ActorID]bool{}, fences: map[string]fenceSeen{}, damages: map[*machine]time.Duration{}, looked: map[lookedAt][]*crdt.Object{}, written: map[crdt.Ref]int{}, spent: map[spender]spending{},
		counted: map[[2]string]editsSeen{}, placed: map[placement]bool{}, deleted: map[crdt.ID]bool{},
	}
}

// turned checks a peer after a turn has become durable, before its effects leave.
func (c *checker) turned(m *machine, r *peer.Ready) {
	commit := r.Commit
	if commit.Empty() {
		return
	}
	c.voters(m)
	touched := map[crdt.Ref]bool{}
	for _, b := range commit.Batches {
		c.batch(m, b, touched)
	}
	c.begun(m, commit)
	for ref := range touched { // the checks of one object don't depend on others
		c.fields(m, ref)
	}
	c.arrived(commit.Batches)
	c.compacted(m, commit.Compacted)
	if r.Rebuild {
		return // its state no longer matches its log
	}
	robbed(c, m, touched)
	hash := m.core.StateHash()
	c.w.trace.note(c.w.now, 't', m.index, 0, uint64(len(commit.Batches)))
	c.w.trace.state(hash)
	c.equal(m, hash)
	if c.w.random.check.Chance(c.rate(0.002)) {
		c.refold(m, hash)
	}
}

// rate returns the probability of a check whose cost grows with the number of entries. It falls as
// entries are added, so that the time of a run stays proportional to its turns.
func (c *checker) rate(p float64) float64 { return min(p, 300*p/float64(c.total+1)) }

// survived records a commit that reached the disk although the peer crashed.
func (c *checker) survived(m *machine, commit crdt.Commit) {
	for _, b := range commit.Batches {
		c.batch(m, b, map[crdt.Ref]bool{})
	}
}

// atLevel identifies heads and the level of the program that folds them.
type atLevel struct {
	heads wire.Digest
	level uint32
}

// equal checks invariant 1: equal heads give equal states.
func (c *checker) equal(m *machine, hash crdt.ID) {
	digest := atLevel{m.core.Digest(), m.level}
	known, ok := c.states[digest]
	if !ok {
		c.states[digest] = seenState{hash, m.name}
		return
	}
	if known.hash != hash {
		c.w.fail(1, "%s and %s hold the same entries; their states are %v and %v", m.name, known.by, hash, known.hash)
	}
	if known.by != m.name {
		c.w.sometimes("two peers are found equal")
	}
}

// batch checks invariant 3: no actor writes the same sequence number twice. It also records new
// entries.
func (c *checker) batch(m *machine, b crdt.Batch, touched map[crdt.Ref]bool) {
	if b.Birth != nil {
		c.owners[b.Actor] = crdt.MachineIDOf(b.Birth.PublicKey)
	}
	log := c.entries[b.Actor]
	ids, hashes := b.Names()
	for i, raw := range b.Changes {
		seq := b.First + uint64(i)
		switch have := uint64(len(log)); {
		case seq <= have && log[seq-1] == hashes[i]: // also a former log's true part, which a thief has continued
		case c.hostile[b.Actor]:
			c.change(b.Actor, seq, raw)
		case seq <= have:
			c.w.fail(3, "actor %s has two entries %d, as %s sees it", b.Actor, seq, m.name)
			return
		case seq == have+1:
			log = append(log, hashes[i])
			c.change(b.Actor, seq, raw)
		}
		if s, ok := c.changes[ids[i]]; ok {
			touched[s.ref] = true
			c.revived(m, s)
		}
	}
	c.entries[b.Actor] = log
}

// change records an entry that is seen for the first time.
func (c *checker) change(actor crdt.ActorID, seq uint64, raw []byte) {
	ch, err := crdt.DecodeChange(raw)
	if err != nil {
		return
	}
	if in := c.w.byID[c.owners[actor]]; in == nil || !in.gone {
		c.total++
		c.written[ch.Object]++
	}
	c.spends(actor, &ch)
	notePlacement(c, &ch)
	s := said{author: ch.Author, ref: ch.Object, actor: actor, seq: seq, creates: ch.Incarnation.IsZero()}
	s.onFork = c.hostile[actor] || slices.ContainsFunc(ch.Parents, func(id crdt.ID) bool { return c.changes[id].onFork })
	if len(ch.Ops) > 0 && ch.Ops[0].Kind == crdt.OpDelete {
		s.of, c.deleted[ch.Incarnation] = ch.Incarnation, true
	}
	c.changes[crdt.ChangeID(actor, raw)] = s
}

// fields checks invariant 5: every field was written by its owner. It checks only what has changed
// since it last saw the machine's copy of the object.
func (c *checker) fields(m *machine, ref crdt.Ref) {
	before := c.looked[lookedAt{m, ref}]
	now := m.core.Incarnations(api.Key(ref))
	for i, o := range now {
		old := &crdt.Object{}
		if i < len(before) && before[i].ID() == o.ID() {
			old = before[i]
		}
		if !o.SameFields(old) {
			c.spec(m, o)
		}
		o.RegistersSince(old, func(step string, r *crdt.Register) {
			if r != nil {
				c.register(m, o, step, r)
			}
		})
	}
	c.looked[lookedAt{m, ref}] = now
}

// lookedAt identifies one machine's copy of an object.
type lookedAt struct {
	m   *machine
	ref crdt.Ref
}

// spec checks the authors of the fields of the spec and the lifecycle.
func (c *checker) spec(m *machine, o *crdt.Object) {
	kind := o.Ref().Kind
	for path, cell := range o.Fields() {
		owner := kinds.Catalog().OwnerOf(kind, path)
		if owner == api.OwnerParent || owner == api.People && strings.HasPrefix(path, "spec.") {
			owner = kinds.Catalog().SpecOwner(kind, o.Creator())
		}
		if !owns(cell.Author, owner) {
			c.w.fail(5, "%s of %s was written by %s, as %s sees it", path, o.Ref(), cell.Author, m.name)
		}
	}
}

// register checks the author and the outputs of a step's result.
func (c *checker) register(m *machine, o *crdt.Object, step string, r *crdt.Register) {
	kind := o.Ref().Kind
	owner := kinds.Catalog().StepOwner(kind, step)
	id, _, _ := o.ResultChange(step)
	if author := c.changes[id].author; !owns(author, owner) || owner == api.People {
		c.w.fail(5, "step %s of %s was written by %q, as %s sees it", step, o.Ref(), author, m.name)
	}
	if by := c.owners[c.changes[id].actor]; by != r.Executor {
		c.w.fail(5, "step %s of %s was done by %s, says %s, as %s sees it", step, o.Ref(), r.Executor, by, m.name)
	}
	if by := c.w.byID[r.Executor]; c.w.ranks.stolen[by] && !knowsAsMember(m, by) {
		return // a manager may write outputs that only a later version knows; see robbed
	}
	for path := range r.Outputs {
		if kinds.Catalog().OwnerOf(kind, path) != owner {
			c.w.fail(5, "step %s of %s wrote %s, which is not its own", step, o.Ref(), path)
		}
	}
}

func owns(author, owner string) bool {
	if owner == api.People {
		return strings.HasPrefix(author, "user:")
	}
	return author == "loop:"+owner
}

// hosted checks invariant 6: the pods on a machine are given no more than the machine has.
func (c *checker) hosted(h *simHost) {
	cpu, memory := h.used()
	if cpu > h.cpu || memory > h.memory {
		c.w.fail(6, "%s runs pods with %s cores and %s; it has %s and %s", h.m.name,
			api.FormatCPU(cpu), api.FormatBytes(memory), api.FormatCPU(h.cpu), api.FormatBytes(h.memory))
	}
}

// voteLife is the maximum age of a vote that may still be used: peer's voteTTL, and a margin for
// clocks that jump.
const voteLife = 6*time.Second + 10*time.Second

// acting checks an action before it runs. A machine that starts something that another one may
// still run must have heard from a majority of all voters. A machine that already runs it too, for
// example after a partition, needs no majority: it repeats the step to record that.
func (c *checker) acting(m *machine, a turn.Action) {
	robbedOfAction(c, m, a)
	held := m.host.made[madeBy(a)]
	if !a.Undo && a.Step.Undo != nil {
		m.host.made[madeBy(a)] = true
	}
	if held || a.Undo || a.Step.Undo == nil || !kinds.Catalog().Table(a.Inputs.Key.Kind).HasContainers {
		return
	}
	seen, ok := m.core.See(a.Inputs.Key)
	if !ok || seen.Object.ID != a.Inputs.ID {
		return
	}
	r := seen.Object.Results[a.Step.Name]
	id, belongs := m.core.IDOf(r.Executor)
	other := c.w.byID[id]
	if !belongs || other == nil || other == m || r.Phase == lifecycle.PhaseUndone {
		return
	}
	c.w.sometimes("a silent machine's pod is replaced")
	heard := 1
	voters := m.core.Voters().Machines()
	if !slices.Contains(voters, m.id) {
		heard = 0
	}
	for _, v := range voters {
		if v == m.id {
			continue
		}
		from := c.w.byID[v]
		if l := c.w.net.links[from.index][m.index]; l.arrived && c.w.now-l.heard <= voteLife {
			heard++
		}
	}
	if heard <= len(voters)/2 {
		c.w.fail(7, "%s starts %s of %s, which %s holds, and has heard from %d of %d voters", m.name, a.Step.Name, a.Inputs.Key, other.name, heard, len(voters))
	}
}

// rolledBack checks invariant 9: a rollback restores the exact spec.
func (c *checker) rolledBack(m *machine, key api.Key, a peer.Answer, spec map[string]string) {
	if a.Err != nil || len(a.Objects) != 1 || a.Objects[0].Change.IsZero() {
		return
	}
	for _, o := range m.core.Incarnations(key) {
		got, err := o.SpecAt(a.Objects[0].Change)
		if err != nil {
			continue
		}
		c.w.sometimes("a rollback")
		if fmt.Sprint(got) != fmt.Sprint(spec) {
			c.w.fail(9, "%s was rolled back to %v and is %v", key, spec, got)
		}
	}
}
