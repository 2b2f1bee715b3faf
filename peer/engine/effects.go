package engine

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/voters"
)

// effects records what this machine has made outside the core, or was about to make, by object and
// step. A record is durable before the action starts, so that nothing is left behind, whatever the
// replicated state says later.
type effects struct {
	turn   *turn.Turn
	leases *voters.Leases
	byID   map[string]map[string]effect
	// lives maps a name to its incarnations with effects here.
	lives map[crdt.Ref][]string
}

// effect is enough to undo a step without the object.
type effect struct {
	Ref    crdt.Ref
	Inputs lifecycle.Inputs
	// Back means that an undo began while the incarnation did not have its name. If it gets the
	// name back, it is unknown how much is left.
	Back bool `json:",omitempty"`
	// Nonce tells the effect from an earlier one that was undone, if it needs a ticket.
	Nonce uint64 `json:",omitempty"`
	// Placement is the attempt of the decision that has placed a pod with a ticket here; see [runner.keepsPlace].
	Placement uint64 `json:",omitempty"`
	// Announced means that the log shows its ticket; see [runner.keepsDouble].
	Announced bool `json:",omitempty"`
}

func newEffects(t *turn.Turn, l *voters.Leases) *effects {
	return &effects{turn: t, leases: l, byID: map[string]map[string]effect{}, lives: map[crdt.Ref][]string{}}
}

const effectPrefix = "effect/"

func effectKey(id, step string) string { return effectPrefix + id + "/" + step }

func (f *effects) has(id, step string) bool {
	_, ok := f.byID[id][step]
	return ok
}

// any reports whether the object has effects here.
func (f *effects) any(id string) bool { return len(f.byID[id]) > 0 }

func (f *effects) put(id, step string, ef effect) {
	if f.byID[id] == nil {
		f.byID[id] = map[string]effect{}
		f.lives[ef.Ref] = append(f.lives[ef.Ref], id)
	}
	f.byID[id][step] = ef
}

func (f *effects) note(o *lifecycle.Object, step string, in lifecycle.Inputs) {
	in.Previous = nil
	id, ef := o.ID, effect{Ref: crdt.Ref(o.Key), Inputs: in}
	if in.Fields.Has(pod.FieldTicket) {
		ef.Nonce = cmp.Or(f.byID[id][step].Nonce, f.turn.Random.Uint64())
		ef.Placement = o.Results[scheduleStep].Attempt
	}
	f.lease(id, step, ef)
	f.keep(id, step, ef)
}

// keep records an effect in memory and on disk.
func (f *effects) keep(id, step string, ef effect) {
	raw, err := json.Marshal(ef)
	if err != nil {
		panic(fmt.Sprintf("an effect is plain data: %v", err))
	}
	f.put(id, step, ef)
	f.turn.Save(effectKey(id, step), raw)
}

func (f *effects) forget(id, step string) {
	ef, ok := f.byID[id][step]
	if !ok {
		return
	}
	delete(f.byID[id], step)
	if len(f.byID[id]) == 0 {
		delete(f.byID, id)
		f.lives[ef.Ref] = slices.DeleteFunc(f.lives[ef.Ref], func(other string) bool { return other == id })
		if len(f.lives[ef.Ref]) == 0 {
			delete(f.lives, ef.Ref)
		}
	}
	f.lease(id, step, effect{})
	f.turn.Save(effectKey(id, step), nil)
}

// inputs returns the inputs that the step ran with, since its undo needs the same ones.
func (f *effects) inputs(id, step string, current lifecycle.Inputs) lifecycle.Inputs {
	if ef, ok := f.byID[id][step]; ok {
		ef.Inputs.Previous = current.Previous
		return ef.Inputs
	}
	return current
}

func (f *effects) load(key string, raw []byte) error {
	id, step, ok := strings.Cut(strings.TrimPrefix(key, effectPrefix), "/")
	if !ok {
		return fmt.Errorf("key %q is damaged", key)
	}
	var ef effect
	if err := json.Unmarshal(raw, &ef); err != nil {
		return fmt.Errorf("read %q: %w", key, err)
	}
	f.put(id, step, ef)
	return nil
}

// undoOtherIncarnations undoes what this machine made for other incarnations of the name. They were
// deleted, or lost the name to a concurrent creation and may get it back.
func (e *runner) undoOtherIncarnations(t *tracked) {
	e.recorder.disclaimAgain(t)
	lives := e.effects.lives[t.ref]
	if len(lives) == 0 {
		return
	}
	for _, id := range slices.Sorted(slices.Values(lives)) { // a copy, since the list may shrink meanwhile
		if t.snap() != nil && t.snap().ID == id {
			continue
		}
		if e.keepsDouble(t, id) {
			continue
		}
		for _, name := range t.kind.Graph.Downward() {
			if e.effects.has(id, name) {
				e.undoStray(t, id, name)
				break
			}
		}
	}
}

func (e *runner) undoStray(t *tracked, id, name string) {
	step, ok := t.kind.Graph.Step(name)
	if _, busy := t.running[name]; busy || !ok || (e.barrier.unscanned || e.barrier.late) && t.kind.Reserve != nil || !e.strayDue(t, &step) {
		return
	}
	ef := e.effects.byID[id][name]
	if !ef.Back {
		ef.Back = true
		e.effects.keep(id, name, ef)
	}
	delete(t.adopted, name)
	e.lastID++
	e.launch(&action{
		id: e.lastID, t: t, objectID: id, step: &step, undo: true, stray: true, inputs: ef.Inputs, started: e.turn.Now,
	})
}

// strayDue reports whether the backoff of a failed clean-up is over.
func (e *runner) strayDue(t *tracked, step *lifecycle.Step) bool {
	try := t.tries[step.Name+strayTry]
	if try == nil || !e.turn.Now.Before(try.next) {
		return true
	}
	e.agenda.wakes.add(try.next, t)
	return false
}

// result identifies a register of a step. After a restart from an older disk, other peers may
// return a register that this peer wrote before. Then this peer must check the machine again, since
// its disk had another spec.
type result struct {
	attempt  uint64
	finished time.Time
}

func resultOf(o *lifecycle.Object, step string) result {
	r := o.Results[step]
	return result{r.Attempt, r.Finished}
}
