package grace

import (
	"cmp"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
)

// PreStopTimeout is the default limit of a preStop hook.
const PreStopTimeout = 5 * time.Minute

// StopTime returns how long the stop of a pod with these fields may take. Its stop.grace counts for its open requests, and again after
// its hooks and its signal.
func StopTime(pod api.Fields) time.Duration {
	return 2*fields.PodSpec(pod).Stop().Grace() + PreStopTime(pod)
}

// PreStopTime returns how long the preStop hooks of a pod's slowest container may take.
func PreStopTime(pod api.Fields) (longest time.Duration) {
	for _, c := range fields.PodSpec(pod).Containers().All() {
		var sum time.Duration
		for _, hook := range c.PreStop().All() {
			sum += cmp.Or(hook.Timeout(), PreStopTimeout)
		}
		longest = max(longest, sum)
	}
	return longest
}
