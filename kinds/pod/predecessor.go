package pod

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
)

// predecessor returns a pod that must stop before o may use a volume on a machine, or nil. It may be the same database under
// another name. That machine decides the step "storage" of both pods, one at a time, so only one of them gets the volume.
func predecessor(c lifecycle.Cluster, o *lifecycle.Object, volume api.Key, machine string) *lifecycle.Object {
	isNew := !hasStorage(o, volume, machine)
	if !isNew && !isRetired(o, c) { // a retired pod may get its name back, and with it an old result
		return nil
	}

	for _, other := range c.Users(volume) {
		if other.ID == o.ID || !mayWrite(other, volume, machine) {
			continue
		}
		if haveRivalParents(o, other) || (isNew && isRetired(other, c)) {
			return other
		}
	}
	return nil
}

// hasStorage reports whether a machine has allowed a pod to use a volume.
func hasStorage(o *lifecycle.Object, volume api.Key, machine string) bool {
	r := o.Results["storage"]
	return r.Executor == machine && r.Phase == lifecycle.PhaseDone && r.Outputs.Has(api.Child("status.volumes", volume.Name))
}

// mayWrite reports whether a pod has containers on a machine, or may start them there with a volume. If a deleted pod's
// start has no result, the engine makes others wait.
func mayWrite(o *lifecycle.Object, volume api.Key, machine string) bool {
	r := o.Results["container"]
	hasContainers := r.Executor == machine && r.Phase != lifecycle.PhaseUndone
	if !o.Deleted {
		return hasContainers || hasStorage(o, volume, machine)
	}

	hasFinished := r.Phase != lifecycle.PhaseStarted && allExited(o.Fields, r.Outputs)
	return hasContainers && !hasFinished && !slices.Contains(fields.PodLifecycle(o.Fields).Skip(), "container")
}

// isRetired reports whether a pod is deleted, or is about to be, since its deployment was deleted or has lost its name.
func isRetired(o *lifecycle.Object, c lifecycle.Cluster) bool {
	_, hasDeployment := deploymentOf(o, c)
	return o.Deleted || (strings.HasPrefix(fields.PodSpecParent(o.Fields).Object(), "deployment/") && !hasDeployment)
}

// haveRivalParents reports whether two pods belong to different incarnations of one workload.
func haveRivalParents(a, b *lifecycle.Object) bool {
	x, y := fields.PodSpecParent(a.Fields), fields.PodSpecParent(b.Fields)
	return x.Object() == y.Object() && x.ID() != y.ID()
}

// earlierCopy returns a pod that must stop before a new one that never runs twice gets a machine, or nil. Their deployment was deleted
// and created again, so they share no lease. With volumes, [predecessor] decides.
func earlierCopy(o *lifecycle.Object, c lifecycle.Cluster) *lifecycle.Object {
	parent := fields.PodSpecParent(o.Fields)
	isReplica := strings.HasPrefix(parent.Object(), "deployment/") && !parent.HasMachine()
	if !isReplica || !neverRunsTwice(o) || machineOf(o) != "" || HasVolumes(o.Fields) {
		return nil
	}

	for _, other := range c.Objects(o.Key.Kind) {
		if haveRivalParents(o, other) && other.Fields[fieldSlot] == o.Fields[fieldSlot] && mustBeAwaited(other, c) {
			return other
		}
	}
	return nil
}

func neverRunsTwice(o *lifecycle.Object) bool {
	onLoss := fields.PodSpec(o.Fields).OnLoss()
	return onLoss == LossWait || onLoss == LossFailover
}

// mustBeAwaited reports whether a pod may have running containers, or still start them. On a silent machine, one with
// onLoss: replace does not count.
func mustBeAwaited(o *lifecycle.Object, c lifecycle.Cluster) bool {
	machine, r := machineOf(o), o.Results["container"]
	hasStopped := r.Phase == lifecycle.PhaseUndone || (r.Phase == lifecycle.PhaseDone && allExited(o.Fields, r.Outputs))
	isSkipped := slices.Contains(fields.PodLifecycle(o.Fields).Skip(), "container")
	if machine == "" || !c.Belongs(machine) || hasStopped || isSkipped {
		return false
	}
	return c.Member(machine).Alive || neverRunsTwice(o)
}
