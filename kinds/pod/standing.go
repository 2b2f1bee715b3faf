package pod

import (
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// This file says whether a pod can stay on its machine.

// The values of machine.standing: the state of a pod's machine, as far as it matters for the pod's
// placement.
const (
	StandingGood    = "good"
	StandingDrained = "drained"
	StandingBarred  = "barred"
	StandingSilent  = "silent"
	StandingRemoved = "removed"

	standingParked   = "parked"   // it is drained, and the pod stays there
	standingUnwanted = "unwanted" // the pod prefers another one, and has its turn
)

// machineStanding returns the state of the pod's machine. It stays good for a pod that waits for its turn.
func machineStanding(o *lifecycle.Object, machine string, v lifecycle.Cluster) string {
	if !v.Belongs(machine) {
		return StandingRemoved
	}
	t := turnOf(o, v)
	leavesForDrain := t.reason != "" && maintenance.Drained(v, machine)
	switch {
	case !leavesForDrain && isSilent(o, machine, v):
		return StandingSilent
	case t.reason == "" || t.awaited():
		return StandingGood
	case t.reason == standingUnwanted && !t.needed: // the scheduler reads the preference itself
		return StandingGood
	}
	return t.reason
}

// isSilent reports whether a pod has to leave its machine, because that is silent.
func isSilent(o *lifecycle.Object, machine string, v lifecycle.Cluster) bool {
	if v.Member(machine).Alive || WaitsForMachine(o.Fields) || WaitsForImageVolume(o, v) {
		return false
	}
	return hasBeenSilent(o, machine, v)
}

// hasBeenSilent reports whether a machine has been silent for a pod's grace, and a majority of the voters, when asked, agrees.
func hasBeenSilent(o *lifecycle.Object, machine string, v lifecycle.Cluster) bool {
	member := v.Member(machine)
	if member.Alive {
		return false
	}
	if due := graceEnd(o, member); v.Now().Before(due) {
		v.WakeAt(due)
		return false
	}
	if !member.Silent {
		v.Ask(machine)
	}
	return member.Silent
}

func graceEnd(o *lifecycle.Object, m lifecycle.Member) time.Time {
	return grace.End(m, fields.PodSpec(o.Fields).Grace(), grace.IsShort(o.Fields))
}

// Abandoned reports whether a deleted pod no longer holds up a successor, although its silent machine has not confirmed
// that it has stopped. That takes the pod's grace, or the departure of its volumes. A pod with a lease is never abandoned,
// since its successor would get another lease.
func Abandoned(o *lifecycle.Object, v lifecycle.Cluster) bool {
	name, placed := o.Field("status.machine")
	if !o.Deleted || !placed || v.Member(text(name)).Alive {
		return false
	}
	if needs := Volumes(o.Key, o.Fields); len(needs) > 0 {
		return !slices.ContainsFunc(needs, func(n lifecycle.Need) bool {
			other, ok := v.Object(n.Key)
			return !ok || volume.In(v, other).Claim.Machine == text(name)
		})
	}
	if due := graceEnd(o, v.Member(text(name))); v.Now().Before(due) {
		v.WakeAt(due)
		return false
	}
	return !WaitsForMachine(o.Fields) && fields.PodSpec(o.Fields).OnLoss() != LossFailover
}

// StartedOnce reports whether a pod has used its ticket, so that it could not start anywhere else.
func StartedOnce(o *lifecycle.Object) bool {
	return fields.PodSpecParent(o.Fields).HasTicket() && len(o.Results["container"].Outputs) > 0
}

// Finished reports whether all containers of a pod have ended and are not to be started again. On
// another machine they would be, so the pod stays where it is.
func Finished(o *lifecycle.Object, v lifecycle.Cluster) bool {
	return fields.PodSpec(o.Fields).Restart() != host.RestartAlways && allExited(o.Fields, o.Results["container"].Outputs) &&
		v.Done(withAwaited(o), "container")
}

// HasCompleted reports whether a pod has no ports, and has finished with success. It has done its work, and is not missed.
func HasCompleted(o *lifecycle.Object, v lifecycle.Cluster) bool {
	_, code := FailedExit(o.Results["container"].Outputs)
	return code == 0 && !o.Deleted && Finished(o, v) && len(Ports(o.Fields)) == 0
}

// HasCompletedBefore reports whether a pod with restart: on-interruption has ever run to its end with success.
func HasCompletedBefore(o *lifecycle.Object) bool {
	return codec.Decode[containerOutputs](o.Results["container"].Outputs).Completed != ""
}

// WaitsForMachine reports whether a pod stays on its machine however long that is silent. A pod with volumes
// leaves only with them.
func WaitsForMachine(pod api.Fields) bool {
	return fields.PodSpec(pod).OnLoss() == LossWait || fields.PodSpecParent(pod).HasMachine() || HasVolumes(pod)
}

// Home returns a pod's address and the machine that has connected it. While a pod moves, that is
// the old machine until it has undone its part.
func Home(pod *lifecycle.Object) (machine string, address netip.Addr, ok bool) {
	value, given := pod.Field("status.address")
	if !given {
		return "", address, false
	}
	address, err := netip.ParseAddr(text(value))
	if r := pod.Results["network"]; r.Phase != lifecycle.PhaseNever && r.Phase != lifecycle.PhaseUndone {
		return r.Executor, address, err == nil
	}
	name, _ := pod.Field("status.machine")
	return text(name), address, err == nil
}

// Vacates returns the machine that has yet to stop or disconnect a pod that is no longer placed there, or "".
func Vacates(o *lifecycle.Object) string {
	for _, step := range [...]string{"container", "network"} {
		if r := o.Results[step]; r.Phase != lifecycle.PhaseNever && r.Phase != lifecycle.PhaseUndone && r.Executor != machineOf(o) {
			return r.Executor
		}
	}
	return ""
}
