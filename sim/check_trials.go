package sim

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sim/specs"
)

// trialChecker checks invariant 20, for the revisions that [people.try] applies. It takes no executor's word for a proof: a bad
// revision can have none.
type trialChecker struct{ w *World }

// isBad reports whether no pod can ever prove a spec.
func isBad(spec api.Fields) bool {
	return spec.String("spec.containers.app.image") == specs.ImageMissing || spec.String(fieldProbe) == wrongProbe ||
		spec.Has("spec.containers.app.resources.cpu")
}

// decision checks that a bad revision reaches only the pods of its trial.
func (c trialChecker) decision(in lifecycle.Inputs, changes []lifecycle.Child) {
	f := in.Fields
	if !c.w.weather.trials || in.Key != rolled || !hasProvenPod(in) {
		return
	}

	replicas, surge, unavailable := f.Int("spec.replicas"), f.Int("spec.surge"), f.Int("spec.unavailable")
	isDown := func(slot string) bool { return f.String("children."+slot+".state") == lifecycle.ChildChanging }
	if slices.ContainsFunc(f.Keys("children"), isDown) {
		c.w.sometimes("a pod is down beside a proven one")
	}
	for _, change := range changes {
		if change.Delete || int64(change.Slot) >= replicas || !isBad(change.Fields) {
			continue
		}

		c.w.sometimes("a replica tries a bad revision")
		template := podset.Hash(change.Fields)
		switch n := replicasWith(template, f, changes); {
		case surge > 0 && additionalFits(template, f):
			c.w.fail(20, "%s gives a bad revision to %s, although an additional pod can try it", in.Machine, change.Key)
		case n > max(unavailable, 1):
			c.w.fail(20, "%s gives a bad revision to %d replicas of %s; %d may be unavailable", in.Machine, n, in.Key, unavailable)
		case unavailable == 0 && available(f.String("children."+api.Int(change.Slot)+".state")):
			c.w.fail(20, "%s gives a bad revision to %s, which serves", in.Machine, change.Key)
		}
	}
}

// hasProvenPod reports whether the deciding executor knows a proof for the template of a pod. Otherwise there may be no proven revision.
func hasProvenPod(in lifecycle.Inputs) bool {
	recorded := in.Previous.Strings("status.loops.deployment.proofs")
	return slices.ContainsFunc(in.Fields.Keys("children"), func(slot string) bool {
		return slices.Contains(recorded, in.Fields.String("children."+slot+".template"))
	})
}

// replicasWith counts the replicas that have a template after some changes.
func replicasWith(template string, f api.Fields, changes []lifecycle.Child) (n int64) {
	for slot := range int(f.Int("spec.replicas")) {
		has := f.String("children." + api.Int(slot) + ".template")
		if i := slices.IndexFunc(changes, func(c lifecycle.Child) bool { return c.Slot == slot && !c.Delete }); i >= 0 {
			has = podset.Hash(changes[i].Fields)
		}
		if has == template {
			n++
		}
	}
	return n
}

// additionalFits reports whether an additional pod can try a template. None can if it has no machine, or if others serve in its place.
func additionalFits(template string, f api.Fields) bool {
	var serving int64
	for slot := f.Int("spec.replicas"); slot < f.Int("spec.replicas")+8; slot++ {
		p := f.Sub("children." + api.Int(slot))
		if p.String("template") == template && p.Has("blocked") {
			return false
		}
		if available(p.String("state")) {
			serving++
		}
	}
	return serving < f.Int("spec.surge")
}
