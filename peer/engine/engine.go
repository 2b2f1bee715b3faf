package engine

import (
	"errors"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
)

// Engine evaluates objects when something that concerns them changes, and turns the outcome into
// decisions, actions and registers. Nothing polls: an object at rest costs nothing.
type Engine struct {
	turn    *turn.Turn
	replica *replica.Replica
	silence *voters.Silence
	leases  *voters.Leases

	// The package documentation describes the parts.
	agenda     *agenda
	catalog    *catalog
	table      *table
	membership *membership
	propagator *propagator
	loader     *loader
	evaluator  *evaluator
	barrier    *barrier
	recorder   *recorder
	runner     *runner
	reconciler *reconciler

	// Several parts share this local state.
	effects *effects
	held    *ledger
	entries *entryCounts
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
	// Unfreezing is [voters.Leases.Unfreezing].
	Unfreezing []string
}

// New returns an engine without objects. Load fills it.
func New(cfg Config, t *turn.Turn, log *replica.Replica, v *voters.Voting, silence *voters.Silence) *Engine {
	e := &Engine{turn: t, replica: log, silence: silence, held: newLedger(t), entries: &entryCounts{}}
	e.leases = voters.NewLeases(v, e)
	e.effects = newEffects(t, e.leases)

	e.agenda = newAgenda()
	e.catalog = newCatalog(cfg.Kinds)
	e.table = newTable(cfg, t, log, e.agenda, e.catalog)
	v.Placed = e.table.needsRegister
	e.membership = &membership{turn: t, silence: silence, before: *t.Trust}
	router := &router{table: e.table, membership: e.membership, moved: map[crdt.Ref][4]string{}}
	e.propagator = &propagator{
		zones:   &zoneFeed{table: e.table, voting: v},
		replica: log, agenda: e.agenda, catalog: e.catalog, table: e.table, membership: e.membership, router: router,
	}
	e.leases.Grace, e.leases.OnLapse, e.leases.Unfreezing = e.table.graceOf, e.propagator.lapsed, cfg.Unfreezing
	e.loader = &loader{turn: t, replica: log, catalog: e.catalog, table: e.table, router: router, propagator: e.propagator}

	e.evaluator = &evaluator{
		turn: t, agenda: e.agenda, catalog: e.catalog, table: e.table, membership: e.membership, router: router,
		effects: e.effects, held: e.held, entries: e.entries,
		health: map[string]map[string]Probed{},
	}
	e.barrier = &barrier{
		turn: t, agenda: e.agenda, table: e.table, propagator: e.propagator, effects: e.effects, held: e.held,
		unscanned: cfg.Unscanned, late: true,
	}
	e.recorder = &recorder{
		turn: t, replica: log, table: e.table, propagator: e.propagator, barrier: e.barrier, effects: e.effects,
		entries: e.entries,
	}
	supervisor := &supervisor{
		turn: t, replica: log, catalog: e.catalog, table: e.table, membership: e.membership, propagator: e.propagator,
		evaluator: e.evaluator, recorder: e.recorder,
	}
	e.runner = &runner{
		turn: t, agenda: e.agenda, table: e.table, propagator: e.propagator, evaluator: e.evaluator, barrier: e.barrier,
		recorder: e.recorder, supervisor: supervisor, effects: e.effects, held: e.held,
		actions: map[uint64]*action{}, lastEnded: map[string]time.Time{},
	}
	e.reconciler = &reconciler{
		turn: t, agenda: e.agenda, catalog: e.catalog, table: e.table, membership: e.membership, router: router,
		propagator: e.propagator, loader: e.loader, evaluator: e.evaluator, recorder: e.recorder, supervisor: supervisor,
		runner: e.runner, effects: e.effects,
	}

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
	for _, t := range e.agenda.wakes.due(e.turn.Now) {
		e.table.mark(t.ref)
	}
	e.catchesUp()
	e.endDoubts()
	e.endJoinWait()
	e.ensureMachines()
	e.ask()
	e.propagator.Registered()
	if e.turn.Out.Looked = e.turn.Out.Looked || len(e.agenda.queue) > 0; len(e.agenda.queue) == 0 {
		e.loader.look()
	}
	rounds := map[*tracked]int{}
	for looked := 0; (len(e.agenda.queue) > 0 || e.catalog.stale) && looked < maxLooked; looked++ {
		if e.propagator.Registered(); len(e.agenda.queue) == 0 {
			break
		}
		t := e.agenda.queue[0]
		e.agenda.queue = e.agenda.queue[1:]
		t.marked = false
		e.turn.Out.LookedHere = e.turn.Out.LookedHere || !isForeignWorkload(e, t)
		if rounds[t]++; rounds[t] > maxRounds {
			e.agenda.wakes.add(e.turn.Now.Add(time.Second), t)
			continue
		}
		if e.reconciler.evaluate(t); len(e.agenda.queue) == 0 {
			e.ask()
		}
	}
}

// isForeignWorkload reports whether an object is a pod that this machine has nothing of, or a parent of pods.
func isForeignWorkload(e *Engine, t *tracked) bool {
	isWorkload := t.kind.Table.HasContainers || t.kind.Table.Parent != ""
	return isWorkload && t.placed != e.turn.Self.Name && len(e.effects.lives[t.ref]) == 0
}

// Settle evaluates the objects that are due, and renews the leases of pods, including new ones.
func (e *Engine) Settle() {
	for range 2 {
		e.leases.Settle()
		e.settle()
	}
	e.propagator.zones.update()
}

// Connected handles a connection to a machine that has opened.
func Connected(e *Engine, m crdt.MachineID) { e.leases.Connected(m) }

// Load folds the log on disk, and learns of the objects in it. It also restores the list of steps that this machine has done.
func (e *Engine) Load(rec replica.Recovery) error {
	changed, err := e.replica.Load(rec, e, e.loader.noteRead)
	e.loader.begin(changed, e.replica.Resumed())
	_, described := e.table.Live(e.membership.selfRef())
	e.barrier.newcomer = !described
	e.propagator.zones.update()
	return errors.Join(err, e.recover(rec.Local))
}

// NextWake returns the time of the next evaluation: now, if the turn had no room for all.
func (e *Engine) NextWake() time.Time {
	if len(e.agenda.queue) > 0 {
		return e.turn.Now
	}
	start := turn.Earliest(e.loader.nextLook(), e.barrier.lateUntil, e.barrier.newUntil, e.evaluator.returns.nextEnd())
	return turn.Earliest(e.agenda.wakes.next(e.turn.Now), e.nextAsk(), start, e.leases.NextWake())
}

// ensureMachines creates the object that describes this machine, once the log is complete enough to
// show that it does not exist. A deleted one belonged to an earlier machine of this name. Members
// can't create objects, so the executor does it for them.
func (e *Engine) ensureMachines() {
	trust := e.turn.Trust
	if id, listed := trust.IDOf(e.turn.Self.Name); !listed || id != e.turn.Self.ID || trust.Untrusted(id) || !e.replica.Synced() {
		return
	}
	if trust.Known.HasRanks() && !e.replica.SyncedWithManager() {
		return
	}

	machines := []turn.Machine{e.turn.Self}
	if len(trust.Managers) < len(trust.List) {
		machines = trust.List
	}
	for _, m := range machines {
		ref := crdt.Ref{Kind: "Machine", Name: m.Name}
		if t := e.table.objects[ref]; t != nil && t.life != 0 && !t.snap().Deleted {
			continue
		}
		if m.ID == e.turn.Self.ID || (trust.Untrusted(m.ID) && e.membership.executes(&tracked{ref: ref})) {
			e.propagator.Record(crdt.Change{Object: ref, Author: api.LoopAuthor + machine.LoopInventory, Ops: []crdt.Op{{Kind: crdt.OpCreate}}})
		}
	}
}
