package deployment

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const (
	fieldMin       = "spec.scale.min"
	fieldMax       = "spec.scale.max"
	fieldCPU       = "spec.scale.cpu"
	fieldRequests  = "spec.scale.requests"
	fieldDownAfter = "spec.scale.downAfter"
)

// The codes of the findings that a deployment's executor observes.
const (
	CodeScaleAtMax  = "ScaleAtMax"
	CodeLoadUnknown = "LoadUnknown"
	CodeNotJudged   = "RevisionNotJudged"
)

// Scale is the spec.scale of a deployment, with its defaults.
type Scale struct {
	Min, Max int64
	// Target is the load of each pod: thousandths of a core if ByCPU is set, or else requests per second.
	Target    int64
	ByCPU     bool
	DownAfter time.Duration
}

// ScaleOf returns the spec.scale in a deployment's fields, and whether it has one.
func ScaleOf(f api.Fields) (Scale, bool) {
	s := fields.DeploymentSpecScale(f)
	if !s.HasMax() {
		return Scale{}, false
	}
	return Scale{
		Min: max(s.Min(), 1), Max: s.Max(), Target: cmp.Or(s.CPU(), s.Requests()), ByCPU: s.HasCPU(),
		DownAfter: cmp.Or(s.DownAfter(), 5*time.Minute),
	}, true
}

// Scaled returns the number of pods that spec.scale has set, or 0 if there is none yet.
func Scaled(o *lifecycle.Object) int64 { return statusOf(o).Loops().Deployment().Scale().Replicas() }

func checkScale(f api.Fields, add api.Report) {
	if !slices.ContainsFunc([]string{fieldMin, fieldMax, fieldCPU, fieldRequests, fieldDownAfter}, f.Has) {
		return
	}

	if f.Has(fieldMin) && f.Int(fieldMin) < 1 {
		add(fieldMin, "must be at least 1; to stop a pod that has no traffic, set spec.sleep")
	}
	add.IntRange(f, fieldMax, 1, MaxReplicas)
	add.IntRange(f, fieldRequests, 1, 1_000_000)
	add.DurationRange(f, fieldDownAfter, 10*time.Second, time.Hour)
	if !f.Has(fieldMax) {
		add(fieldMax, "is missing; write the greatest number of pods, as in max: 5")
	} else if f.Int(fieldMin) > f.Int(fieldMax) {
		add(fieldMin, "is greater than max, which is %d; lower it, or raise max", f.Int(fieldMax))
	}

	if f.Has(fieldCPU) == f.Has(fieldRequests) {
		add("spec.scale", "needs exactly one of cpu and requests: the load of each pod, as in cpu: 500m, or requests: 100 for each second")
	} else if f.Has(fieldCPU) {
		checkScaleCPU(f, add)
	}

	switch {
	case f.Has("spec.scaling") || f.Bool("spec.perMachine"):
		add("spec.scale", "only one of scale, scaling and perMachine can determine the number of pods; leave out the others")
	case cmp.Or(f["spec.replicas"], "1") != "1":
		add("spec.replicas", "spec.scale determines the number of pods; leave out replicas, and set spec.scale.min if you need more than one")
	case len(f.Keys("spec.volumes")) > 0:
		add("spec.scale", "each added pod would begin with empty volumes of its own; keep the data in another deployment")
	}
}

// checkScaleCPU refuses a target that the pods would never exceed.
func checkScaleCPU(f api.Fields, add api.Report) {
	const likelyPercentage = 16_000 // thousandths of a core
	target, limit, unlimited := f.CPU(fieldCPU), int64(0), false
	for _, name := range f.Keys("spec.containers") {
		at := api.Child("spec.containers", name) + ".resources.cpu"
		limit += f.CPU(at)
		unlimited = unlimited || !f.Has(at)
	}

	switch {
	case target <= 0:
		add(fieldCPU, "must be more than 0, as in 500m")
	case unlimited && target > likelyPercentage:
		add(fieldCPU, "is %s cores for each pod, not a percentage; write 700m for 70%% of a core", api.FormatCPU(target))
	case !unlimited && target*10 > limit*9:
		add(fieldCPU, "is too high: resources.cpu limits each pod to %s, so no load would add one; write at most %s",
			api.FormatCPU(limit), api.FormatCPU(limit*9/10))
	}
}

// scaled returns the number of pods of a deployment with spec.scale. One that has just got the field begins with the pods that it has.
// surgeOf returns the surge for a number of replicas, and displaced says that a pod has to move.
func scaled(s Scale, last status, pods []lifecycle.ChildState, surgeOf func(int) int64, displaced bool) int64 {
	n := max(cmp.Or(last.Scale.Replicas, int64(last.Replicas.Value)), s.Min)
	if used := last.Scale.SlotsUsed; used.Present {
		surge := surgeOf(max(int(n), last.Replicas.Value)) // the surge pods may have been created for either number
		n = max(n, addedElsewhere(pods, max(n, int64(used.Value)), surge, displaced))
	}
	return min(n, s.Max)
}

// addedElsewhere returns the number of slots that keeps the pods beyond the known ones, or 0. After a partition, the status may be that
// of a side that has missed an increase. A surge pod is also unknown at first, since the status is written after it.
func addedElsewhere(children []lifecycle.ChildState, known, surge int64, displaced bool) (slots int64) {
	var unknown int64
	for _, c := range children {
		if slot := parentOf(c.Object).Slot(); slot >= known && !c.Object.Deleted {
			unknown, slots = unknown+1, max(slots, slot+1)
		}
	}
	if unknown == 0 || unknown > surge {
		return slots
	}

	first := hashOf(children[0].Object.Fields)
	if displaced || slices.ContainsFunc(children, func(c lifecycle.ChildState) bool { return hashOf(c.Object.Fields) != first }) {
		return 0 // a rollout or a move is in progress
	}
	return slots
}

// decideScale returns the number of pods that follows from the advice, or keeps the last one.
func decideScale(s state, now time.Time) scaleStatus {
	limits, ok := ScaleOf(api.Fields(s.Spec))
	if !ok {
		return scaleStatus{}
	}

	current, recorded := int64(s.replicas()), s.Last.Scale.Replicas
	next := scaleStatus{Replicas: current, SlotsUsed: codec.Some(slotsUsed(s.Slots)), Last: s.Last.Scale.Last}
	switch advised := min(max(s.Advice.Replicas, limits.Min), limits.Max); {
	case s.Advice.Replicas > 0 && s.Advice.From == current && advised != current:
		next.Replicas, next.Last = advised, scaleEvent{From: current, At: now, Figure: s.Advice.Figure}
	case recorded >= limits.Min && recorded < current:
		next.Last = scaleEvent{From: recorded, At: now, Figure: "machines that were cut off from this one have added pods"}
	case recorded > 0 && recorded != current:
		next.Last = scaleEvent{From: recorded, At: now, Figure: fmt.Sprintf("spec.scale allows %d to %d pods", limits.Min, limits.Max)}
	}
	return next
}

// slotsUsed returns the number of slots up to the last one that has a pod.
func slotsUsed(slots []slot) (n int) {
	for _, p := range slots {
		if !p.leaving() {
			n = max(n, p.Index+1)
		}
	}
	return n
}

// describeScale returns a clause with the last decision by spec.scale, if the deployment has the field.
func describeScale(s *lifecycle.Scene, o *lifecycle.Object) []string {
	scale, ok := ScaleOf(o.Fields)
	last := statusOf(o).Loops().Deployment().Scale()
	switch {
	case !ok:
		return nil
	case !last.HasAt():
		return []string{fmt.Sprintf("scales between %d and %d pods", scale.Min, scale.Max)}
	}
	return []string{fmt.Sprintf("scaled from %d to %d %s ago: %s", last.From(), last.Replicas(), s.Ago(last.At()), last.Figure())}
}

// describeMeasure returns a clause with the load that spec.scale follows, if the fields have that.
func describeMeasure(f api.Fields) []string {
	scale, ok := ScaleOf(f)
	if !ok {
		return nil
	}

	adds := fmt.Sprintf("pods are added only if they average more than %d requests a second from sites", scale.Target)
	if scale.ByCPU {
		adds = fmt.Sprintf("pods are added only if they average more than cpu: %s (waiting for I/O uses none)", api.FormatCPU(scale.Target))
	}
	return []string{adds, fmt.Sprintf("they are removed after %s of low load, down to %d", scale.DownAfter, scale.Min)}
}

// beingScaled explains a recent decision while the deployment has not converged, and so has no description.
func beingScaled(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	const recent = 10 * time.Minute
	at := statusOf(o).Loops().Deployment().Scale().At()
	if at.IsZero() || s.Now.Sub(at) > recent || !o.Fields.Has(fieldMax) {
		return nil
	}
	return []finding.Finding{{
		Code: justScaled, Severity: finding.Notice, Since: at, Sentence: fmt.Sprintf("%s was %s", o.Key, describeScale(s, o)[0]),
		Remedy: finding.Run("If it should have another number of pods, change spec.scale with %s.", "peer edit "+o.Key.String()),
	}}
}
