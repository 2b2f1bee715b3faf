package deployment

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/lifecycle"
)

// A pod leaves its services a second before it stops, and a young pod holds up the rollout for a second. The two waits overlap: the
// status names the pods that are next, and services already prefer the others. Nothing else happens to these pods, so the next
// decision brings them back if the young one fails.

// fieldNext lists those pods by name.
const fieldNext = "status.loops." + LoopDeployment + ".next"

// writeNext adds the pods that are next to the outputs. coming are the moves that wait only for young pods.
func (d *deployment) writeNext(out lifecycle.Outputs, coming []move, c lifecycle.Cluster) {
	before := d.in.Previous.Strings(fieldNext)
	if len(coming)+len(before) == 0 || features.Behind(c, features.Scale) != "" { // an older peer would send requests until the stop
		return
	}

	comes := map[int]bool{}
	for _, m := range coming {
		comes[m.slot] = true
	}
	safe := d.hasProvenPod(comes) && !slices.ContainsFunc(d.slots, func(s slot) bool { return s.young && d.hasCrashed(s, c) })

	var names []string
	for _, s := range d.slots {
		// A pod stays listed while it is being changed or deleted. It could otherwise return to its services just before its stop.
		changes := s.leaving || (s.template == d.wanted(s) && !s.serving && !s.running)
		stays := changes && slices.Contains(before, d.key(s.index).Name)
		if stays || (safe && s.serving && comes[s.index] && len(names) < listed) {
			names = append(names, d.key(s.index).Name)
		}
	}
	if len(names) > 0 {
		out[fieldNext] = api.List(names...)
	}
}

// hasProvenPod reports whether the template of each young pod serves in an older pod that stays. So the first pods of a revision take
// no requests from the others, and young pods never serve alone.
func (d *deployment) hasProvenPod(leaves map[int]bool) bool {
	proven := map[string]bool{}
	for _, s := range d.slots {
		if s.serving && s.running && !s.young && !s.moving() && !leaves[s.index] {
			proven[s.template] = true
		}
	}
	return !slices.ContainsFunc(d.slots, func(s slot) bool { return s.young && !proven[s.template] })
}

// hasCrashed reports whether a container of a slot's pod has failed before. Such a pod would take another out of service at each start.
func (d *deployment) hasCrashed(s slot, c lifecycle.Cluster) bool {
	o, ok := c.Object(d.key(s.index))
	if !ok {
		return false
	}
	status := o.Results["container"].Outputs
	return slices.ContainsFunc(status.Keys("status.containers"), func(name string) bool {
		return status.Int(api.Child("status.containers", name)+".restarts") > 0
	})
}
