package deployment

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/podset"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// derive adds the fields that a deployment reads: the revisions between which it rolls out, and the
// revision and the state of each slot's pod.
func derive(o *lifecycle.Object, v lifecycle.Cluster) api.Fields {
	o = withoutSupersededTrial(o)
	fields := api.Fields{"revisions.newest": api.Int(int64(o.Revisions.Newest))}
	children := slices.DeleteFunc(v.Children(o, LoopDeployment), func(c lifecycle.ChildState) bool { return pod.Abandoned(c.Object, v) })
	good := lastGood(o, children)
	if good > passed(o.Results["pods"].Outputs, int64(o.Revisions.Newest)) {
		fields[witnessed] = api.Int(good)
	}
	previous, trial := fallback(o, good)
	trial = trial && !volume.CameWithData(o) // the revision before must never run on the restored data
	if trial = trial && patience(o.Fields) > 0; trial {
		fields["revisions.trial"] = api.Bool(o.Results["pods"].Outputs.Has("status.trial.failure"))
		podset.Alarm(v, o, "status.trial.deadline", fields)
	}
	if previous.Number > 0 {
		fields["revisions.previous"] = api.Int(int64(previous.Number))
		for path, v := range templateOf(previous.Fields) {
			fields[before+path] = v
		}
	}
	for path, spec := range map[string]api.Fields{newestPins: o.Fields, before + pod.FieldPins: previous.Fields} { // the order has no effect
		if pins := pod.Pins(o.Key.Namespace, spec, v); pins != "" {
			fields[path] = pins
		}
	}
	deriveAwaited(o, v, fields)
	deriveRestore(o, v, fields)
	alias.DeriveSlots(o, children, fields)
	machines := deriveMachines(o, v, fields)
	deriveChildren(o, v, children, machines, trial, fields)
	if loop := o.Fields.String("spec.scaling"); loop != "" {
		if n, ok := o.Field(api.LoopStatus(loop) + ".replicas"); ok {
			fields[scaledReplicas] = n
		}
	}
	if o.Fields.Has(fieldMax) {
		fields[scaledReplicas] = api.Int(scaled(o.Fields, o.Results["pods"].Outputs, children, anyDisplaced(children, v)))
	}
	deriveSpare(o, v, children, fields)
	return fields
}

// scaledReplicas is the derived field with the number of pods that spec.scale, or the loop of spec.scaling, has set.
const scaledReplicas = "scaling.replicas"

// differOnlyInSlot reports whether two pods have the same fields but for their slots. That is much cheaper than hashing both.
func differOnlyInSlot(one, other api.Fields) bool {
	for path, value := range one { // the order has no effect
		if theirs, ok := other[path]; !ok || (theirs != value && path != "spec.parent.slot") {
			return false
		}
	}
	return len(one) == len(other)
}

// deriveChildren adds the revision and the state of each slot's pod.
func deriveChildren(o *lifecycle.Object, v lifecycle.Cluster, children []lifecycle.ChildState, machines []string, trial bool, fields api.Fields) {
	templates, paths := map[string]bool{}, make([]string, len(children))
	var template string
	for i, c := range children {
		slot := int(c.Object.Fields.Int("spec.parent.slot"))
		if o.Fields.Bool("spec.perMachine") || c.Object.Fields.Has(pod.FieldMachine) {
			if slot = slices.Index(machines, c.Object.Fields.String(pod.FieldMachine)); slot < 0 {
				slot = 2*MaxReplicas + i // beyond any surge
				fields[fmt.Sprint("children.", slot, ".name")] = api.Str(c.Object.Key.Name)
			}
		}
		at := "children." + strconv.Itoa(slot)
		if trial {
			deriveTrouble(c, v, at, fields)
		}
		deriveSilence(c.Object, v, at, fields)
		if fields.Has(awaited) && exempt(o, c) {
			fields[at+".exempt"] = "true"
		}
		if _, code := pod.FailedExit(c.Object.Results["container"].Outputs); code == 0 && !c.Object.Deleted && pod.Finished(c.Object, v) && !hasPorts(c.Object.Fields) {
			fields[at+".completed"] = "true"
		}
		if i == 0 || !differOnlyInSlot(c.Object.Fields, children[i-1].Object.Fields) {
			template = api.Str(podset.Hash(c.Object.Fields))
		}
		fields[at+".template"] = template
		fields[at+".state"] = api.Str(c.String())
		templates[fields[at+".template"]], paths[i] = true, at
	}

	deriveMoves(o, v, children, paths, fields)
	deriveTies(v, children, paths, fields)
	deriveTrial(o, v, children, paths, fields)

	// Below 100 percent, the newest values may never work in all pods, so only a step that is not done means a rollout.
	r := o.Results["pods"]
	unfinished := r.Phase != lifecycle.PhaseDone
	newValues := r.Outputs[fieldWorking] != fields[newestPins] && (unfinished || o.Fields.Int(FieldPercent) == 100)
	if (len(templates) > 1 && unfinished) || newValues {
		for i, c := range children {
			if young(c, v) {
				fields[paths[i]+".young"] = "true"
			}
		}
	}
}

// doubt is how long it may take until all other machines seem silent after a cut, or alive after its end.
const doubt = 20 * time.Second

// deriveSilence marks a pod of a silent machine as frozen while this machine may be the one that is cut off. The pod may
// well serve, and all such pods would otherwise restart at once when the partition ends.
func deriveSilence(p *lifecycle.Object, v lifecycle.Cluster, at string, fields api.Fields) {
	if hasJustReturned(p) {
		fields[at+".frozen"] = "true"
	}
	name, placed := p.Field("status.machine")
	if !placed || v.Member(strings.Trim(name, `"`)).Alive {
		return
	}
	if pod.WaitsForMachine(p.Fields) {
		fields[stranded] = api.Int(fields.Int(stranded) + 1)
	}
	frozen := podset.Isolated(v)
	for _, o := range v.Objects("Machine") {
		if other := v.Member(o.Key.Name); !other.Removed && v.Now().Sub(other.Since).Abs() < doubt {
			frozen = true
			v.WakeAt(other.Since.Add(doubt))
		}
	}
	if frozen {
		fields[at+".frozen"] = "true"
	}
}

// hasJustReturned reports whether a pod was ready before its machine's silence, and waits only for the news that it still is.
func hasJustReturned(p *lifecycle.Object) bool {
	ready := p.Results["ready"]
	return ready.Phase == lifecycle.PhaseStarted && ready.Outputs.Bool("status.ready")
}

// deriveMachines adds and returns the machines that get one pod each, by slot.
func deriveMachines(o *lifecycle.Object, v lifecycle.Cluster, fields api.Fields) (names []string) {
	if !o.Fields.Bool("spec.perMachine") {
		return nil
	}
	v.Follow(api.Key{Kind: "Machine"})
	silent := 0
	for _, m := range v.Objects("Machine") {
		if !v.Belongs(m.Key.Name) || m.Fields.String("lifecycle.target") == api.TargetDrained || !pod.Suits(m, o.Fields) {
			continue
		}
		if pod.Barred(v, o.Key.Namespace, o.Fields, m.Key.Name) != "" {
			fields["machines.barred"] = "true"
			continue
		}
		fields[fmt.Sprint("machines.", len(names))], names = api.Str(m.Key.Name), append(names, m.Key.Name)
		if !v.Member(m.Key.Name).Alive {
			silent++
		}
	}
	fields["machines.count"], fields["machines.silent"] = api.Int(len(names)), api.Int(silent)
	return names
}
