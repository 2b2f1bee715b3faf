package maintenance

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/lifecycle"
)

// FieldEvict is the field of a machine by which its drain also moves tied pods.
const FieldEvict = "lifecycle.evict"

// Outputs of a deployment that its pods read.
const (
	// FieldTurns maps a slot to the displacement for which its pod may move.
	FieldTurns = "status.loops.deployment.turns"
	// FieldTies maps a machine to the slots whose pods are tied to it. It outlasts the pods.
	FieldTies = "status.loops.deployment.ties"
)

// FieldParked is the output of a pod's scheduler that stops it for a drain.
const FieldParked = "status.loops.scheduler.parked"

// Parked reports whether a pod has [FieldParked].
func Parked(pod *lifecycle.Object) bool { return pod.Results["schedule"].Outputs.Has(FieldParked) }

// Parks reports whether a machine is drained, and keeps its tied pods. During a drain, the caller is evaluated again at each
// change of any machine.
func Parks(c lifecycle.Cluster, machine string) bool {
	m, ok := drained(c, machine)
	if ok {
		c.Follow(api.Key{Kind: "Machine"})
	}
	return ok && !m.Fields.Bool(FieldEvict)
}

// LongestStopWait bounds the time for which the stop of a pod waits for other pods.
const LongestStopWait = 10 * time.Minute

// StopTime returns how long the containers of a pod may take to end once they should, or 0 if it has none on a machine that is alive.
func StopTime(c lifecycle.Cluster, pod *lifecycle.Object) time.Duration {
	r := pod.Results["container"]
	if r.Executor == "" || r.Phase == lifecycle.PhaseUndone || !c.Member(r.Executor).Alive {
		return 0
	}

	d := grace.StopTime(pod.Fields)
	if Drained(c, r.Executor) {
		d += LongestStopWait
	}
	return d
}

// SilentFor reports whether a machine has been silent for some time; see [grace.End]. If that time is still to come, the caller is
// evaluated again then.
func SilentFor(c lifecycle.Cluster, m lifecycle.Member, d time.Duration, isShort bool) bool {
	if due := grace.End(m, d, isShort); !m.Alive && !m.Removed && d > 0 && c.Now().Before(due) {
		c.WakeAt(due)
		return false
	}
	return !m.Alive
}

// Drained reports whether a machine has the target drained.
func Drained(c lifecycle.Cluster, machine string) bool {
	_, ok := drained(c, machine)
	return ok
}

func drained(c lifecycle.Cluster, machine string) (*lifecycle.Object, bool) {
	m, ok := c.Object(api.Key{Kind: "Machine", Name: machine})
	return m, ok && m.Fields.String("lifecycle.target") == api.TargetDrained && c.Belongs(machine)
}
