package deployment

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/podset"
	"starling.dev/starling/lifecycle"
)

// This file connects the decisions of turns.go with the pods and the status.

const (
	// fieldStuck is since when displaced pods have waited for others that fail.
	fieldStuck = "status.loops." + LoopDeployment + ".stuck"
	// overdue is the derived field that exists once they have waited long enough.
	overdue = "machines.overdue"
)

// deriveMoves adds the departures of the pods below their paths. It adds nothing to a deployment at rest.
func deriveMoves(o *lifecycle.Object, v lifecycle.Cluster, children []lifecycle.ChildState, paths []string, fields api.Fields) {
	status := o.Results[StepPods].Outputs
	if len(status.Keys(maintenance.FieldTurns)) == 0 && !anyDisplaced(children, v) {
		return
	}

	for i, c := range children {
		m, displaced := pod.MoveOf(c.Object, v)
		if displaced {
			fields[paths[i]+".displacement"], fields[paths[i]+".from"] = api.Str(m.Displacement), api.Str(m.From)
		}
		if turn, ok := status[api.Child(maintenance.FieldTurns, strings.TrimPrefix(paths[i], "children."))]; ok {
			fields[paths[i]+".turn"] = turn // so the step runs again once it is recorded
		}
		for name, is := range map[string]bool{ // the order has no effect
			".inService": m.InService || (displaced && hasJustReturned(c.Object)),
			".declined":  m.Declined, ".blocked": m.Blocked || c.Trouble.Step == "schedule",
			".stalled": stalled(c, v), ".young": young(c, v),
		} {
			if is {
				fields[paths[i]+name] = "true"
			}
		}
	}

	since, limit := status.Time(fieldStuck), max(patience(o.Fields), defaultPatience)
	switch {
	case since.IsZero():
	case v.Now().Sub(since).Abs() < limit:
		v.WakeAt(since.Add(limit))
	default:
		fields[overdue] = "true"
	}
}

func anyDisplaced(children []lifecycle.ChildState, v lifecycle.Cluster) bool {
	return slices.ContainsFunc(children, func(c lifecycle.ChildState) bool {
		_, displaced := pod.MoveOf(c.Object, v)
		return displaced
	})
}

func stalled(c lifecycle.ChildState, v lifecycle.Cluster) bool {
	placed := c.Object.Results["schedule"].Finished
	if c.Trouble.Code == api.NoMajority && v.Now().Sub(placed).Abs() < defaultPatience { // it waits for its lease on a new machine
		v.WakeAt(placed.Add(defaultPatience))
		return false
	}
	return !c.Ready && !c.Available && (c.Trouble.Step != "" || !c.Progressing || pod.Finished(c.Object, v))
}

// departureOf reads the departure of a slot.
func departureOf(in lifecycle.Inputs, slot string) departure {
	f, at := in.Fields, "children."+slot
	return departure{
		displacement: f.String(at + ".displacement"), from: f.String(at + ".from"),
		turn:      f.String(at + ".turn"),
		inService: f.Has(at + ".inService"), blocked: f.Has(at + ".blocked"), declined: f.Has(at + ".declined"),
		stalled: f.Has(at + ".stalled"), young: f.Has(at+".young") || f.Has(at+".proving"),
	}
}

// movesAlone reports whether pods are moving or parked for which no additional pod may stand in. It would lack their data, or run
// beside a pod that must never run twice.
func movesAlone(slots []slot, f api.Fields) bool {
	displaced := f.Has(anyParked) || slices.ContainsFunc(slots, func(s slot) bool { return s.displacement != "" })
	return displaced && (len(pod.TiedBy(f)) > 0 || f.String("spec.onLoss") == pod.LossFailover)
}

// writeTurns adds the turns of a decision to the outputs.
func writeTurns(out, last lifecycle.Outputs, d decision, now time.Time) {
	if d.stuck {
		out[fieldStuck] = api.Time(now)
	}
	if d.stillWaiting { // a pod that keeps crashing seems to make progress at each start
		carry(out, last, fieldStuck)
	}
	for _, s := range d.slots {
		if s.turn != "" {
			out[api.Child(maintenance.FieldTurns, strconv.Itoa(s.index))] = api.Str(s.turn)
		}
	}
}

// whileMoving returns the state of a deployment whose pods move, or nil.
func whileMoving(slots []slot) error {
	switch n := count(slots, func(s slot) bool { return s.waiting() || s.moving() }); n {
	case 0:
		return nil
	case 1:
		return &lifecycle.Pending{Message: "1 pod is moving to another machine"}
	default:
		return &lifecycle.Pending{Message: fmt.Sprintf("%d pods are moving to other machines, in turn", n)}
	}
}

// learnFallbacks finds the displaced pods that still serve with an earlier revision, because they can't start the newest.
func (d *deployment) learnFallbacks(c lifecycle.Cluster) {
	if slices.ContainsFunc(d.slots, slot.cramped) { // the rollout goes on meanwhile
		return
	}
	for i, s := range d.slots {
		if !s.waiting() || !s.inService || !s.stalled || s.template != d.newest || s.index >= len(d.want) {
			continue
		}
		if template := d.earlierTemplate(c, d.in.Previous.Int(fmt.Sprintf("status.slots.%d.running", s.index))); template != d.newest {
			d.slots[i].fallback = template
		}
	}
}

// earlierTemplate returns the template of a revision that a pod may go back to, or "". With volumes, that is only the previous one:
// a revision in between may have run unseen, and an older program may damage its data.
func (d *deployment) earlierTemplate(c lifecycle.Cluster, revision int64) string {
	if revision == d.revs[d.previous] {
		return d.previous
	}
	o, ok := c.Object(d.in.Key)
	if !ok || d.keepsData() {
		return ""
	}

	for _, r := range o.Revisions.Older {
		if int64(r.Number) != revision {
			continue
		}
		spec := templateOf(r.Fields)
		if pins := pod.Pins(o.Key.Namespace, r.Fields, c); pins != "" {
			spec[pod.FieldPins] = pins
		}
		hash := podset.Hash(spec)
		d.templates[hash], d.revs[hash] = spec, max(d.revs[hash], revision)
		return hash
	}
	return ""
}

// learnTemplate adds the template of a pod, which neither revision may have, so that other pods can run it. It reports whether the
// template is known.
func (d *deployment) learnTemplate(c lifecycle.Cluster, s slot) bool {
	if o, ok := c.Object(d.key(s.index)); ok && d.templates[s.template] == nil {
		d.templates[s.template], d.revs[s.template] = own.Spec(o.Fields), o.Fields.Int("spec.parent.revision")
		delete(d.templates[s.template], "spec.parent.revision") // the engine writes it
	}
	return d.templates[s.template] != nil
}
