package engine

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// ledger holds the reservations that this machine has admitted, by object identity.
type ledger struct {
	turn  *turn.Turn
	byID  map[string]lifecycle.Reservation
	total lifecycle.Reservation
}

func newLedger(t *turn.Turn) *ledger {
	return &ledger{turn: t, byID: map[string]lifecycle.Reservation{}}
}

// sum returns the total of all reservations except that of one object.
func (l *ledger) sum(exceptID string) lifecycle.Reservation { return l.total.Sub(l.byID[exceptID]) }

func (l *ledger) set(id string, r lifecycle.Reservation) {
	l.total = l.total.Sub(l.byID[id]).Add(r)
	l.byID[id] = r
}

// promise records a reservation, in memory and on disk.
func (l *ledger) promise(id string, r lifecycle.Reservation) {
	if old, ok := l.byID[id]; ok && old.Equal(r) {
		return
	}
	l.set(id, r)
	raw, err := json.Marshal(r)
	if err != nil {
		panic(fmt.Sprintf("a reservation is plain data: %v", err))
	}
	l.turn.Save(heldPrefix+id, raw)
}

func (l *ledger) strike(id string) {
	l.total = l.total.Sub(l.byID[id])
	delete(l.byID, id)
	l.turn.Save(heldPrefix+id, nil)
}

const heldPrefix = "held/"

// hold records a reservation that was just admitted. Containers may still run with an older and
// larger one, so the maximum of both applies.
func (e *runner) hold(t *tracked) {
	if t.kind.Reserve == nil {
		return
	}
	r, old := t.kind.Reserve(t.snap().Fields), e.held.byID[t.snap().ID]
	e.held.promise(t.snap().ID, r.Most(old))
}

// tighten reduces an object's reservation to what it uses, once it has converged.
func (e *runner) tighten(t *tracked) {
	old, ok := e.held.byID[t.snap().ID]
	if !ok || t.kind.Reserve == nil || t.verdict != lifecycle.Converged || t.gone || len(t.running) > 0 {
		return
	}
	if r := t.kind.Reserve(t.snap().Fields); !r.Equal(old) && t.machine() == e.turn.Self.Name {
		e.held.promise(t.snap().ID, r)
		e.agenda.wakeTopic(kindTopic("Pod"))
	}
}

// release deletes a reservation once the object is gone or placed elsewhere, and nothing of it is
// left here.
func (e *runner) release(t *tracked) {
	if _, ok := e.held.byID[t.snap().ID]; !ok || e.effects.any(t.snap().ID) || len(t.running) > 0 {
		return
	}
	if !t.gone && !t.snap().Deleted && t.machine() == e.turn.Self.Name {
		return
	}
	e.strike(t.snap().ID)
}

// releaseOtherIncarnations deletes the reservations of a name's other incarnations that have nothing to undo here. For the rest, the
// last undo does that.
func releaseOtherIncarnations(e *runner, t *tracked) {
	if t.othersReleased || t.kind.Reserve == nil {
		return
	}
	t.othersReleased = true
	if len(e.held.byID) == 0 {
		return
	}

	for _, o := range e.table.replica.State().Incarnations(t.ref) {
		if id := ShortID(o); lifeOf(o) != t.life && !e.effects.any(id) {
			e.strike(id)
		}
	}
}

func (e *runner) strike(id string) {
	if _, ok := e.held.byID[id]; !ok {
		return
	}
	e.held.strike(id)
	e.agenda.wakeTopic(kindTopic("Pod"))
}

// recover loads the effects and reservations from before the restart.
func (e *Engine) recover(local map[string][]byte) error {
	for _, key := range slices.Sorted(maps.Keys(local)) {
		switch {
		case strings.HasPrefix(key, effectPrefix):
			if err := e.effects.load(key, local[key]); err != nil {
				return err
			}
		case strings.HasPrefix(key, heldPrefix):
			var r lifecycle.Reservation
			if err := json.Unmarshal(local[key], &r); err != nil {
				return fmt.Errorf("read %q: %w", key, err)
			}
			e.held.set(strings.TrimPrefix(key, heldPrefix), r)
		}
	}
	for id, steps := range e.effects.byID {
		for step, ef := range steps {
			e.effects.lease(id, step, ef)
		}
	}
	for ref := range e.effects.lives {
		e.table.mark(ref)
	}
	e.agenda.sortQueue()
	return nil
}
