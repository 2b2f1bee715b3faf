package deployment

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// bounds limit how many pods a rollout or a move may add or take out of service.
type bounds struct {
	// unavailable is how many fewer than the replicas may serve. It is negative only after [bounds.sparingNone].
	replicas, surge, unavailable int
}

// sparingNone returns bounds that demand more serving pods than there are in all, so that none is taken out of service.
func (b bounds) sparingNone(pods int) bounds {
	b.unavailable = -pods
	return b
}

// boundsOf returns the bounds of a decision. There is no surge if either revision guards its data, or if pods must move alone.
func boundsOf(s state, t *templates) bounds {
	return s.bounds(guardsData(s.Spec, t.get(t.Newest).Spec) || guardsData(s.Spec, t.get(t.Previous).Spec) || movesAlone(s))
}

// bounds returns the bounds that the spec asks for, as far as the machines allow a surge. If noSurge is true, no surge pod can work.
func (r reads) bounds(noSurge bool) bounds {
	b := bounds{replicas: r.replicas(), surge: int(r.Spec.Surge()), unavailable: int(r.Spec.Unavailable())}
	if !r.Spec.HasSurge() { // only outside of the step, whose reads have the default
		b.surge = int(defaultSurge(api.Fields(r.Spec), b.replicas))
	}
	if noSurge || r.Spec.PerMachine() || r.Machines.NoSpare != "" {
		b.surge, b.unavailable = 0, max(b.unavailable, 1)+r.Machines.Silent.Value
	}
	return b
}

// guardsData reports whether the volumes of a template rule out a surge pod. It would begin with empty volumes of its own, or
// be a second writer.
func guardsData(spec fields.DeploymentSpec, template api.Fields) bool {
	return fields.PodSpec(template).Volumes().Len() > 0 || (pod.HasVolumes(template) && !spec.ShareVolumes())
}

// movesAlone reports whether pods are moving or parked for which no surge pod may stand in. It would lack their data, or run
// beside a pod that must never run twice.
func movesAlone(s state) bool {
	displaced := s.Machines.Parked || slices.ContainsFunc(s.Slots, func(p slot) bool { return p.Displacement != "" })
	return displaced && (len(pod.TiedBy(api.Fields(s.Spec))) > 0 || s.Spec.Pod().OnLoss() == pod.LossFailover)
}

// exclusion returns what keeps a pod with one spec from the machine of a pod with another, or "".
func exclusion(spec, other api.Fields) string {
	theirs := pod.HostPorts(other)
	collides := func(p netstack.PodPort) bool {
		return slices.ContainsFunc(theirs, func(q netstack.PodPort) bool { return p.Host == q.Host })
	}

	switch a, b := fields.PodSpec(spec), fields.PodSpec(other); {
	case a.HasApart() && b.HasApart() && a.Apart() == b.Apart():
		return "spec.apart"
	case slices.ContainsFunc(pod.HostPorts(spec), collides):
		return "a host port"
	case slices.Contains(a.Host(), "network") && slices.Contains(b.Host(), "network"):
		return "the machine's network"
	}
	return ""
}

// currentBounds returns the bounds of a deployment's newest revision, for findings.
func currentBounds(o *lifecycle.Object) bounds {
	spec := fields.DeploymentSpec(o.Fields)
	return reads{Spec: spec}.bounds(guardsData(spec, o.Fields) || derivedOf(o).Machines.NoSpare != "")
}

// pace implements [lifecycle.Rollout.Pace].
func pace(f api.Fields) string {
	r := codec.Decode[reads](f)
	noSurge := guardsData(r.Spec, f)
	b := r.bounds(noSurge)

	switch {
	case r.Paused:
		return "no pod changes while the rollout is paused"
	case r.Percent < 100:
		return fmt.Sprintf("the rollout stops at %d%%", r.Percent)
	case r.Machines.NoSpare != "" && r.Spec[fieldSurge] != "0" && !noSurge:
		return fmt.Sprintf("%d at a time may be unavailable; with %s, no machine is left for the surge", b.unavailable, r.Machines.NoSpare)
	case b.surge == 0:
		return fmt.Sprintf("%d at a time may be unavailable", b.unavailable)
	}
	return fmt.Sprintf("%d more may run meanwhile, and %d may be unavailable", b.surge, b.unavailable)
}

const fieldSurge = "spec.surge"

// defaultSurge returns the surge of a deployment that states none. Pods with volumes share one machine, and so get only one more.
func defaultSurge(template api.Fields, replicas int) int64 {
	if pod.HasVolumes(template) {
		return 1
	}
	return int64(max((replicas+3)/4, 1))
}

// surgeOf returns the surge of a deployment with some replicas. The default is 1 while a machine runs a release with that default,
// since the two would otherwise disagree on whether the step is done.
func surgeOf(f api.Fields, replicas int, c lifecycle.Cluster) int64 {
	if f.Has(fieldSurge) {
		return f.Int(fieldSurge)
	}

	surge := defaultSurge(f, replicas)
	if surge > 1 && level.Behind(c, level.Privacy) != "" {
		return 1
	}
	return surge
}

// needOtherPlaces reports whether a rollout, or its way back to a previous template, may need room that the replicas don't hold yet.
// Several surge pods could then take that room.
func needOtherPlaces(newest, previous api.Fields, pods []lifecycle.ChildState) bool {
	if len(previous) > 0 && !pod.FitsAlike(newest, previous) {
		return true
	}

	// The previous template may have been replaced before it reached all pods.
	byRevision := func(a, b lifecycle.ChildState) int {
		return cmp.Compare(parentOf(a.Object).Revision(), parentOf(b.Object).Revision())
	}
	return len(pods) > 0 && !pod.FitsAlike(newest, slices.MinFunc(pods, byRevision).Object.Fields)
}
