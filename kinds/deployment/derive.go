package deployment

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// deriver computes the derived fields of one deployment. It reads the cluster, which then calls it again when that changes.
type deriver struct {
	object  *lifecycle.Object
	spec    fields.DeploymentSpec
	last    status
	pods    []lifecycle.ChildState
	cluster lifecycle.Cluster
}

// currentPods returns the pods that a deployment has to reckon with.
func currentPods(o *lifecycle.Object, c lifecycle.Cluster) []lifecycle.ChildState {
	pods := slices.DeleteFunc(c.Children(o, LoopDeployment), func(p lifecycle.ChildState) bool { return pod.Abandoned(p.Object, c) })
	failDeaf(o, pods)
	return pods
}

// derive returns the derived reads of a deployment with some pods.
func derive(o *lifecycle.Object, pods []lifecycle.ChildState, c lifecycle.Cluster) derived {
	pins := pinsOf(o.Key.Namespace, o.Fields, c)
	last := resumed(codec.Decode[status](o.Results[StepPods].Outputs), int64(o.Revisions.Newest), pins.Value)
	d := deriver{object: o, spec: fields.DeploymentSpec(o.Fields), last: last, pods: pods, cluster: c}

	out := derived{Revisions: d.revisions(pins), Restore: workload.RestoreOf(o, c), Machines: d.perMachine()}
	if out.Revisions.canRollBack() {
		out.Alarm = workload.Alarm(c, last.Trial.Deadline)
	}
	out.PodsLeft = out.Restore.Pending() && len(c.Children(o, LoopDeployment)) > 0

	displaced := d.anyDisplaced()
	hasMoves := displaced || len(last.Turns) > 0
	out.Pods = d.podStates(out.Revisions, out.Machines.Names, hasMoves)
	out.Scaling.Replicas = d.scaledReplicas(displaced)

	out.Machines.Stranded = d.stranded()
	out.Machines.Parked = slices.ContainsFunc(pods, func(p lifecycle.ChildState) bool { return pod.Parked(p.Object) })
	out.Machines.Overdue = hasMoves && d.isOverdue()
	out.Machines.NoSpare = d.noSpare(reads{Spec: d.spec, derived: out}.replicas())
	return out
}

func (d deriver) revisions(pins codec.Optional[[]string]) revisions {
	o := d.object
	r := revisions{Newest: int64(o.Revisions.Newest), Pins: pins, AwaitedJob: d.awaitedJob()}

	passed := d.last.passedBefore(r.Newest)
	if byPods := d.passedByPods(); byPods > passed {
		passed, r.PassedByPods = byPods, byPods
	}

	previous, canReturn := d.previous(passed)
	if previous.Number > 0 {
		r.Previous, r.PreviousSpec = int64(previous.Number), pinnedTemplateOf(o.Key.Namespace, previous.Fields, d.cluster)
	}
	if canReturn && patience(d.spec) > 0 && !volume.CameWithData(o) { // the revision before must never run on restored data
		r.Rollback = codec.Some(d.last.Trial.failed())
	}
	return r
}

// passedByPods returns the oldest revision of the pods, if one of them is ready with it, and it is neither the newest nor rejected.
func (d deriver) passedByPods() int64 {
	newest := int64(d.object.Revisions.Newest)
	oldest, ready := newest, false
	for _, p := range d.pods {
		if n := parentOf(p.Object).Revision(); n < oldest {
			oldest, ready = n, p.Ready
		} else if n == oldest {
			ready = ready || p.Ready
		}
	}

	if !ready || oldest == newest || oldest == d.last.Trial.Rejected {
		return 0
	}
	return oldest
}

// previous returns the revision of the pods that don't run the newest one. That is the one before it, unless that was rejected.
// It also reports whether a failed trial has a way back: the revision that has passed, or earlier values of the configs.
func (d deriver) previous(passed int64) (previous lifecycle.Revision, canReturn bool) {
	history, trial := d.object.Revisions, d.last.Trial
	previous = lifecycle.Revision{Number: history.Previous, Fields: history.Before}
	known := append([]lifecycle.Revision{previous}, history.Older...)
	i := slices.IndexFunc(known, func(r lifecycle.Revision) bool { return passed > 0 && int64(r.Number) == passed })
	if i > 0 && trial.Rejected > passed {
		previous = known[i]
	}

	if trial.ValuesOnly && d.last.Newest == int64(history.Newest) {
		hasEarlierValues := len(trial.PassedPins) > 0 && !slices.Equal(trial.PassedPins, trial.Pins)
		return previous, hasEarlierValues && fields.DeploymentLifecycle(d.object.Fields).Percent() == 100
	}
	return previous, i >= 0
}

var awaitable = api.NewCatalog(nil, job.Kind().Table, api.Table{Name: "Deployment", Plural: "deployments", Namespaced: true})

// awaitedJob returns [revisions.AwaitedJob].
func (d deriver) awaitedJob() (awaited string) {
	names, seen := pod.Required(d.object.Fields), []api.Key{d.object.Key}
	for i := 0; i < len(names); i++ {
		key, err := awaitable.ParseKey(names[i])
		if err != nil || slices.Contains(seen, key) {
			continue
		}
		seen = append(seen, key)

		switch o, exists := d.cluster.Object(key); {
		case !exists || o.Deleted:
		case key.Kind != d.object.Key.Kind && !job.Done(o):
			awaited = key.String()
		case key.Kind == d.object.Key.Kind:
			names = append(names, pod.Required(o.Fields)...)
		}
	}
	return awaited
}

// perMachine returns the machines that get one pod each, or the zero value without spec.perMachine.
func (d deriver) perMachine() machines {
	if !d.spec.PerMachine() {
		return machines{}
	}

	o, c := d.object, d.cluster
	c.Follow(api.Key{Kind: "Machine"})
	out := machines{Names: map[int]string{}, Silent: codec.Some(0)}
	for _, m := range c.Objects("Machine") {
		name := m.Key.Name
		switch {
		case !c.Belongs(name) || isDrained(m) || !pod.Suits(m, o.Fields):
		case pod.Barred(c, o.Key.Namespace, o.Fields, name) != "":
			out.Barred = true
		default:
			out.Names[len(out.Names)] = name
			if !c.Member(name).Alive {
				out.Silent.Value++
			}
		}
	}
	out.Count = codec.Some(len(out.Names))
	return out
}

func isDrained(machine *lifecycle.Object) bool {
	return fields.MachineLifecycle(machine.Fields).Target() == api.TargetDrained
}

// stranded returns [machines.Stranded].
func (d deriver) stranded() (n int) {
	for _, p := range d.pods {
		if isOnSilentMachine(p.Object, d.cluster) && pod.WaitsForMachine(p.Object.Fields) {
			n++
		}
	}
	return n
}

func (d deriver) anyDisplaced() bool {
	return slices.ContainsFunc(d.pods, func(p lifecycle.ChildState) bool {
		_, displaced := pod.MoveOf(p.Object, d.cluster)
		return displaced
	})
}

// isOverdue returns [machines.Overdue].
func (d deriver) isOverdue() bool {
	since, limit := d.last.StuckSince, max(patience(d.spec), defaultPatience)
	if since.IsZero() {
		return false
	}
	if d.cluster.Now().Sub(since).Abs() < limit {
		d.cluster.WakeAt(since.Add(limit))
		return false
	}
	return true
}

// noSpare returns [machines.NoSpare].
func (d deriver) noSpare(replicas int) string {
	o, c := d.object, d.cluster
	if exclusion(o.Fields, o.Fields) == "" || d.spec.PerMachine() {
		return ""
	}
	c.Follow(api.Key{Kind: "Machine"})

	reason, taken := "", map[string]bool{}
	for _, p := range d.pods {
		isSurge := int(parentOf(p.Object).Slot()) >= replicas
		if isSurge && !p.Object.Deleted { // its trial must not pass to a replica because a machine has gone
			return ""
		}
		if why := exclusion(o.Fields, p.Object.Fields); why != "" && machineOf(p.Object) != "" && !isSurge {
			reason, taken[machineOf(p.Object)] = why, true
		}
	}

	isSpare := func(m *lifecycle.Object) bool {
		name := m.Key.Name
		return !taken[name] && c.Belongs(name) && pod.Suits(m, o.Fields) && pod.Barred(c, o.Key.Namespace, o.Fields, name) == ""
	}
	followsData := pod.HasVolumes(o.Fields) || pod.CommonMachine(o, o, c) != ""
	if reason == "" || (!followsData && slices.ContainsFunc(c.Objects("Machine"), isSpare)) {
		return ""
	}
	return reason
}

// scaledReplicas returns the number of pods that spec.scale or the loop of spec.scaling has set, or "".
func (d deriver) scaledReplicas(displaced bool) codec.Raw {
	if scale, ok := ScaleOf(d.object.Fields); ok {
		surge := func(replicas int) int64 { return surgeOf(d.object.Fields, replicas, d.cluster) }
		return codec.Raw(api.Int(scaled(scale, d.last, d.pods, surge, displaced)))
	}
	if loop := d.spec.Scaling(); loop != "" {
		n, _ := d.object.Field(api.Child(api.LoopStatus(loop), "replicas"))
		return codec.Raw(n)
	}
	return ""
}
