package sim

import (
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// The outputs of a deployment that concern its planned moves.
const (
	fieldTurns = "status.loops.deployment.turns"
	fieldStuck = "status.loops.deployment.stuck"
)

// fieldNoSpare is the derived field of a deployment whose additional pod would need a machine of its own, and has none.
const fieldNoSpare = "machines.noSpare"

// moveChecker checks invariant 17.
type moveChecker struct{ w *World }

// turns checks that the new turns of a decision leave enough pods in service. One pod may move beyond the bounds if an additional
// one has no room, or if failing pods have held it up for two minutes.
func (c moveChecker) turns(now time.Time, in lifecycle.Inputs, out lifecycle.Outputs, changes []lifecycle.Child) {
	f := in.Fields
	replicas, unavailable := f.Int("spec.replicas"), f.Int("spec.unavailable")
	if pod.HasVolumes(f) || len(pod.TiedBy(f)) > 0 || f.String("spec.onLoss") == pod.LossFailover || f.Has(fieldNoSpare) {
		unavailable = max(unavailable, 1)
	}
	changed := map[string]bool{}
	for _, child := range changes {
		changed[api.Int(child.Slot)] = true
	}

	var given, remaining, failing int64
	noRoom := false
	for _, slot := range f.Keys("children") {
		p, turn := f.Sub("children."+slot), api.Child(fieldTurns, slot)
		switch serves := available(p.String("state")); {
		case serves && out.Has(turn) && out[turn] != in.Previous[turn]:
			given++
		case serves && !changed[slot] && (!out.Has(turn) || p.Has("declined")):
			remaining++
		case p.Has("stalled"):
			failing++
			noRoom = noRoom || p.Has("blocked")
		}
	}
	if given == 0 {
		return
	}

	c.w.sometimes("a serving pod gets its turn to move")
	overdue := in.Previous.Has(fieldStuck) && now.Sub(in.Previous.Time(fieldStuck)).Abs() >= 2*time.Minute
	if remaining+failing < replicas-unavailable && (given > 1 || (!noRoom && !overdue)) {
		c.w.fail(17, "%s lets %d pods of %s move, and %d remain; %d of %d may be missing",
			in.Machine, given, in.Key, remaining, unavailable, replicas)
	}
}

// watch makes the scheduler of the kind Pod report its decisions.
func (c moveChecker) watch(kind lifecycle.Kind) lifecycle.Kind {
	step := &kind.Loops[0].Steps[0]
	decide := step.Decide
	step.Decide = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
		out, err := decide(v, in)
		if !v.IsPlan() && err == nil {
			c.placed(v.Cluster(), in, out.String("status.machine"))
		}
		return out, err
	}
	return kind
}

// placed checks that the pod of the rolled deployment leaves a drained machine that answers only in its turn.
func (c moveChecker) placed(v lifecycle.Cluster, in lifecycle.Inputs, to string) {
	from := in.Previous.String("status.machine")
	if from == "" || from == to || in.Fields.String("spec.parent.object") != rolled.String() || !v.Member(from).Alive {
		return
	}
	m, isMachine := v.Object(machineKey(from))
	parent, isParent := v.Object(rolled)
	if !isMachine || !isParent || parent.ID != in.Fields.String("spec.parent.id") || m.Fields.String("lifecycle.target") != api.TargetDrained {
		return
	}

	c.w.sometimes("a pod of a deployment leaves a drained machine")
	turn := parent.Status().String(api.Child(fieldTurns, in.Fields["spec.parent.slot"]))
	if !strings.HasPrefix(turn, from+" ") {
		c.w.fail(17, "%s moves %s from %s without its turn", in.Machine, in.Key, from)
	}
}
