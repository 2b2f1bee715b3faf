package engine

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/kinds/machine"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// view is the cluster as one evaluation sees it. It records what the evaluation depends on.
type view struct {
	e      *evaluator
	asked  []string
	wake   time.Time
	topics []string
	// children is the number of children that were read.
	children int
	// forQuery means that the topics are unused, so the costly ones are left out.
	forQuery bool
}

// The kinds find these parts at run time, and would do without one in silence.
var (
	_ custom.Registry = (*view)(nil)
	_ podkind.Prober  = (*view)(nil)
)

func (v *view) Cluster() lifecycle.Cluster { return v }

func (v *view) IsPlan() bool { return false }

func (v *view) Edited(api.Key) bool { return false }

func (v *view) Now() time.Time { return v.e.turn.Now }

func (v *view) Random() uint64 { return v.e.turn.Random.Uint64() }

func (v *view) Member(machine string) lifecycle.Member {
	v.topics = append(v.topics, v.e.agenda.memberTopic(machine))
	return v.e.membership.member(machine)
}

func (v *view) Belongs(machine string) bool {
	_, ok := v.e.turn.Trust.IDOf(machine)
	return ok
}

func (v *view) Done(o *lifecycle.Object, step string) bool {
	r, t := o.Results[step], v.e.table.objects[crdt.Ref(o.Key)]
	return t != nil && r.Phase == lifecycle.PhaseDone && r.Reads == t.kind.Graph.ReadsHash(o, step, t.kind.MachineOf(o))
}

func (v *view) Objects(kind string) []*lifecycle.Object { return v.e.table.list(kind) }

func (v *view) Object(key api.Key) (*lifecycle.Object, bool) {
	if key.Namespace != "" && !v.forQuery { // a machine wakes the objects on it anyway
		v.topics = append(v.topics, objectTopic(crdt.Ref(key)))
	}
	t, ok := v.e.table.objects[crdt.Ref(key)]
	if !ok || t.snap() == nil {
		return nil, false
	}
	return t.snap(), true
}

func (v *view) Follow(key api.Key) (*lifecycle.Object, bool) {
	if !v.forQuery {
		v.topics = append(v.topics, objectTopic(crdt.Ref(key)))
	}
	if key.Name == "" {
		v.topics = append(v.topics, kindTopic(key.Kind))
	}
	return v.Object(key)
}

func (v *view) Cached(o *lifecycle.Object, compute func() any) any {
	t := v.e.table.objects[crdt.Ref(o.Key)]
	if t == nil || t.snap() != o {
		return compute()
	}
	if t.warm.value == nil {
		t.warm.value = compute()
	}
	return t.warm.value
}

func (v *view) Reserved(machine string, except api.Key) lifecycle.Reservation {
	return v.e.table.reserved(machine, crdt.Ref(except))
}

func (v *view) Placed(machine string, except api.Key) int {
	e := v.e
	n := len(e.table.placed[machine])
	if t := e.table.objects[crdt.Ref(except)]; t != nil && t.placed == machine {
		n--
	}
	return n
}

func (v *view) Siblings(of api.Key) map[string]int {
	e := v.e
	t := e.table.objects[crdt.Ref(of)]
	if t == nil || t.parent == "" {
		return nil
	}
	on := map[string]int{}
	for other := range e.table.children[t.parent] {
		if other != t && other.placed != "" {
			on[other.placed]++
		}
	}
	return on
}

func (v *view) Held(exceptID string) lifecycle.Reservation { return v.e.held.sum(exceptID) }

func (v *view) Routes(except string) api.Fields {
	r := v.e.router.current(v)
	if r.but[except] == nil {
		r.but[except] = machine.RoutesBut(r.of, except)
	}
	return r.but[except]
}

func (v *view) Ask(machine string) {
	if !slices.Contains(v.asked, machine) {
		v.asked = append(v.asked, machine)
	}
}

func (v *view) WakeAt(t time.Time) { v.wake = turn.Earliest(v.wake, t) }

func kindTopic(kind string) string { return "kind/" + kind }
