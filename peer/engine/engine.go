package engine

import (
	"errors"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
)

// Engine evaluates objects when something that concerns them changes, and turns the outcome into
// decisions, actions and registers. Nothing polls: an object at rest costs nothing.
type Engine struct {
	*family
	start  *starter
	leases *voters.Leases
	// eval is the current evaluation. Its memory is reused.
	eval lifecycle.Evaluation
}

// Config configures an [Engine].
type Config struct {
	// Kinds are the built-in kinds by name.
	Kinds map[string]registry.Compiled
	// Warm is the number of decoded objects that are cached.
	Warm int
	// Seed distinguishes this start from others.
	Seed uint64
	// Unscanned means that the machine may run pods that this peer does not know, until [HostScanned].
	Unscanned bool
}

// New returns an engine without objects. Load fills it.
func New(cfg Config, t *turn.Turn, log *replica.Replica, v *voters.Voting, silence *voters.Silence) *Engine {
	w := newWorld(newTable(cfg, t, log, silence))
	e := &Engine{start: &starter{world: w}}
	e.leases = voters.NewLeases(v, e)
	j := &judge{
		world: w, effects: newEffects(t, e.leases), held: newLedger(t), entries: entryCounts{}, health: map[string]map[string]Probed{},
		unscanned: cfg.Unscanned, late: true,
	}
	e.family = &family{&runner{judge: j, actions: map[uint64]*action{}}}
	return e
}

func compareRefs(a, b crdt.Ref) int { return api.Key(a).Compare(api.Key(b)) }

// maxRounds bounds the evaluations of one object in one turn. A graph without undeclared cycles
// settles in about as many rounds as it has steps.
const maxRounds = 64

// maxLooked bounds the evaluations of one turn, so that a start with very many objects does not
// block everything else.
const maxLooked = 1024

// settle evaluates the objects that are due, up to maxLooked.
func (e *Engine) settle() {
	for _, t := range e.wakes.due(e.turn.Now) {
		e.mark(t.ref)
	}
	e.catchesUp()
	e.ensureSelf()
	e.ask()
	e.Registered()
	if e.turn.Out.Looked = e.turn.Out.Looked || len(e.queue) > 0; len(e.queue) == 0 {
		e.start.look()
	}
	rounds := map[*tracked]int{}
	for looked := 0; (len(e.queue) > 0 || e.stale) && looked < maxLooked; looked++ {
		if e.Registered(); len(e.queue) == 0 {
			break
		}
		t := e.queue[0]
		e.queue = e.queue[1:]
		t.marked = false
		if rounds[t]++; rounds[t] > maxRounds {
			e.wakes.add(e.turn.Now.Add(time.Second), t)
			continue
		}
		if e.evaluate(t); len(e.queue) == 0 {
			e.ask()
		}
	}
}

// Settle evaluates the objects that are due, and renews the leases of pods, including new ones.
func (e *Engine) Settle() {
	for range 2 {
		e.leases.Settle()
		e.settle()
	}
}

// Load folds the log on disk, and learns of the objects in it. It also restores the list of steps that this machine has done.
func (e *Engine) Load(rec replica.Recovery) error {
	changed, err := e.replica.Load(rec, e, e.start.noteRead)
	e.start.begin(changed, e.replica.Resumed())
	return errors.Join(err, e.recover(rec.Local))
}

// NextWake returns the time of the next evaluation: now, if the turn had no room for all.
func (e *Engine) NextWake() time.Time {
	if len(e.queue) > 0 {
		return e.turn.Now
	}
	return turn.Earliest(e.wakes.next(), e.nextAsk(), e.start.nextLook(), e.lateUntil, e.leases.NextWake())
}

// ensureSelf creates the object that describes this machine, once the log is complete enough to
// show that it does not exist. A deleted one belonged to an earlier machine of this name.
func (e *Engine) ensureSelf() {
	ref := e.selfRef()
	if t := e.objects[ref]; t != nil && t.life != 0 && !t.snap().Deleted {
		return
	}
	if id, member := e.turn.Trust.IDOf(e.turn.Self.Name); !member || id != e.turn.Self.ID {
		return
	}
	if !e.replica.Synced() {
		return
	}
	e.Record(crdt.Change{Object: ref, Author: api.LoopAuthor + machine.LoopInventory, Ops: []crdt.Op{{Kind: crdt.OpCreate}}})
}
