package project

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

const (
	// probation is how long all containers must have run before a revision counts as working.
	probation = time.Minute
	// crashes is the number of consecutive failures after which a container is broken.
	crashes = 3
	// neighbours is how long it may be broken after another workload was at work. Many programs exit until their database answers.
	neighbours = time.Minute
	// minStall is the least time for which a rollout may make no progress.
	minStall = 2 * time.Minute
)

// Verdict is the state of a revision's rollout at one instant.
type Verdict struct {
	// Failure is the reason to give up, or "".
	Failure string
	// Converged means that all workloads run it, except those that people hold back. Proven means that some have, for long enough.
	Converged, Proven bool
	// Held means that people hold back some workload, which may be the one that fails.
	// Interrupted means that such a workload runs the revision in part, or was held back after it.
	Held, Interrupted bool
	// AtWork means that the rollout makes progress.
	AtWork bool
}

// Patience says when a rollout that is stuck has failed. The zero value waits for ever.
type Patience struct {
	// Idle is how long it has made no progress, and Limit how long it may.
	Idle, Limit time.Duration
}

// Judge returns the verdict on a revision.
func (r Revision) Judge(c *peer.Core, p Patience) Verdict {
	all := r.workloads(c)
	v, steady, tried := Verdict{Converged: true}, r.Time(), len(all) == 0
	var late []workload
	for _, w := range all {
		switch reason := w.finalFailure(); {
		case reason != "":
			v.Converged, v.Failure = false, cmp.Or(v.Failure, failure(w, reason))
		case w.isIdle():
			v.Held, v.Interrupted = true, v.Interrupted || w.isInterrupted(r)
		case w.Eval.Verdict == lifecycle.Converged:
			steady, tried = latest(steady, w.steadySince()), true
		default:
			late = append(late, w)
			v.Converged, v.AtWork = false, v.AtWork || w.isAtWork()
		}
	}
	v.Proven = v.Converged && tried && c.Cluster(nil).Now().Sub(steady) > probation

	for _, w := range late {
		if trouble := w.trouble(); !v.AtWork && p.hasEnded(w, trouble, len(all) == 1) {
			v.Failure = cmp.Or(v.Failure, failure(w, trouble.Message))
		}
	}
	return v
}

// hasEnded reports whether a workload has had its time. Its own spec.rollback may give it more.
func (p Patience) hasEnded(w workload, trouble lifecycle.StepState, isAlone bool) bool {
	if trouble.Step == "container" && trouble.Result.Failures >= crashes {
		return p.Idle > neighbours || (isAlone && p.Idle > 0)
	}
	return trouble.Code != "" && p.Idle > max(p.Limit, minStall, w.Object.Fields.Duration("spec.rollback"))
}

// failure returns a reason without the output of the container, since notes are kept for ever.
func failure(w workload, message string) string {
	return fmt.Sprintf("%s: %s", w.Object.Key, firstPart(message))
}

func firstPart(message string) string {
	message, _, _ = strings.Cut(message, pod.LastLines)
	message, _, _ = strings.Cut(message, "\n")
	return message
}
