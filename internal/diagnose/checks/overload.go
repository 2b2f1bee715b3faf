package checks

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// A container thrashes if memory that the kernel can't reclaim takes thrashShare of its limit, and it reads thrashRate evicted
// pages a second again. Either alone is normal: a heap may be sized to the limit, and data may be larger than the cache.
const (
	thrashShare = 0.85
	thrashRate  = 500
)

// overload follows the counters that say that a container can't keep up.
type overload struct {
	// refaults is the count at the time sampled.
	refaults uint64
	sampled  time.Time
	// thrashed is when it was last found thrashing, or zero.
	thrashed  time.Time
	overflows events
}

func (o *overload) note(c Container, n Counters, now time.Time) {
	var span time.Duration // in which new overflows have happened, if that may be long
	if o.sampled.IsZero() {
		o.sampled, span = c.Started, now.Sub(c.Started)
	}
	if c.Overflows != nil {
		o.overflows.note(c.Overflows(), now, span)
	}

	elapsed := now.Sub(o.sampled)
	if elapsed < sampleGap {
		return
	}
	tight := c.Memory > 0 && float64(n.Unreclaimable) >= thrashShare*float64(c.Memory)
	if tight && elapsed < linger && float64(n.Refaults)-float64(o.refaults) >= thrashRate*elapsed.Seconds() {
		o.thrashed = now
	}
	o.refaults, o.sampled = n.Refaults, now
}

func (o *overload) findings(c Container, now time.Time) (list []finding.Finding) {
	if now.Sub(o.thrashed) < linger {
		list = append(list, finding.Finding{
			Code: pod.MemoryThrashing, Severity: finding.Warning,
			Sentence: fmt.Sprintf("has lately been so near its memory limit of %s that it keeps reading its files from disk again",
				api.FormatBytes(c.Memory)),
			Remedy: c.edit("Raise {}.resources.memory with %s, or make the program use less."),
		})
	}
	if now.Sub(o.overflows.seen) < linger {
		list = append(list, o.overflows.dated(finding.Finding{
			Code: pod.AcceptQueueFull, Figures: map[string]string{"overflows": fmt.Sprint(o.overflows.count)},
			Sentence: "is in a pod that has dropped connections, because a program did not accept them fast enough",
			Remedy:   finding.Advise("Find out whether the program hangs. If it is busy, run more replicas, or raise its listen backlog."),
		}))
	}
	return list
}
