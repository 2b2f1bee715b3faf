package projects

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// neighbours is how long a pod may crash while other workloads change. Many programs exit until their database answers.
const neighbours = time.Minute

// Verdict is the state of a rollout at one instant.
type Verdict struct {
	State verdict.State
	// Object is the cause of a state in which the workloads don't run the revision. Reason may end with a container's output.
	Object api.Key
	Reason string
}

func because(state verdict.State, key api.Key, message string) Verdict {
	return Verdict{State: state, Object: key, Reason: fmt.Sprintf("%s: %s", key, message)}
}

// Patience says when a rollout that is stuck has failed. The zero value waits for ever.
type Patience struct {
	// Idle is how long it has made no progress, and Limit how long it may.
	Idle, Limit time.Duration
	// IsAttended means that a person waits, whose limit holds even if no pod has failed.
	IsAttended bool
	// NeedsImages means that a missing image is a failure at once. Otherwise it may still be loaded or pushed.
	NeedsImages bool
}

// Judge returns the verdict on a revision's rollout. also lists further workloads that have to run.
func (r Revision) Judge(c *peer.Core, p Patience, also ...api.Key) Verdict {
	return judge(c, r.workloads(c, also...), r.Time(), p)
}

// judge combines the verdicts of some workloads. A failure that a deployment or a job has recorded comes first.
func judge(c *peer.Core, all []workload, began time.Time, p Patience) Verdict {
	var late, held []workload
	steady := began
	for _, w := range all {
		switch reason := w.finalFailure(); {
		case reason != "":
			return because(verdict.Failed, w.Object.Key, reason)
		case w.isIdle() && (w.Eval.Verdict == lifecycle.Converged || !p.IsAttended):
			held = append(held, w)
		case w.Eval.Verdict == lifecycle.Converged && w.Eval.Silent == "" && len(w.converting) == 0:
			steady = latest(steady, w.steadySince())
		default:
			late = append(late, w)
		}
	}

	switch {
	case len(late) > 0:
		return p.judgeLate(c, all, late)
	case len(held) > 0:
		return p.judgeHeld(held)
	case c.Cluster(nil).Now().Sub(steady) > deployment.Probation:
		return Verdict{State: verdict.Worked}
	}
	return Verdict{State: verdict.Works}
}

// judgeHeld returns the verdict once all workloads run the revision but those that people hold back. The reason has a line for each.
func (p Patience) judgeHeld(held []workload) Verdict {
	var lines []string
	for _, w := range held {
		key, status := w.Object.Key, w.Object.Status()
		updated, replicas := status.Int("status.updated"), status.Int("status.replicas")
		share := fmt.Sprintf("%d of %d pods run the new revision; continue with `peer roll %s 100%%`", updated, replicas, key)

		switch {
		case w.Object.Fields.String("lifecycle.target") == api.TargetStopped:
			lines = append(lines, fmt.Sprintf("warning: %s is stopped, so no pod has tried the change; start it with `peer start %[1]s`", key))
		case updated >= replicas:
		case updated == 0 && p.IsAttended:
			return because(verdict.Unconfirmed, key, share)
		default:
			lines = append(lines, fmt.Sprintf("%s: %s", key, share))
		}
	}
	return Verdict{State: verdict.Held, Reason: strings.Join(lines, "\n")}
}

// judgeLate returns the verdict while some workloads don't run the revision yet.
func (p Patience) judgeLate(c *peer.Core, all, late []workload) Verdict {
	if slices.ContainsFunc(late, workload.isConverting) {
		return Verdict{State: verdict.Converting}
	}
	isAtWork := slices.ContainsFunc(late, workload.isAtWork)
	going := Verdict{State: verdict.Waiting}
	if isAtWork {
		going.State = verdict.RollingOut
	}
	if p.Limit == 0 || (isAtWork && !p.IsAttended) {
		return going
	}

	for _, w := range late {
		if failing, hasFailed := p.failedPod(c, w, all); hasFailed {
			return because(verdict.Failed, w.Object.Key, failing)
		}
	}
	if !p.IsAttended || p.Idle <= p.Limit+extraTime(late, p.Limit) {
		return going
	}

	message := "no progress for " + api.FormatDuration(p.Idle.Truncate(time.Second))
	if i := slices.IndexFunc(late, func(w workload) bool { return !w.awaitsMachines() }); i >= 0 {
		return because(verdict.TimedOut, late[i].cause(), message)
	}
	return because(verdict.Unconfirmed, late[0].Object.Key, message)
}

// failedPod returns the message of a pod that has had its time. The workload's own spec.rollback may give it more.
func (p Patience) failedPod(c *peer.Core, w workload, all []workload) (message string, hasFailed bool) {
	trouble := w.trouble()
	switch blame := deployment.BlameFor(trouble); {
	case blame == deployment.CrashLoop:
		isBeside := func(other workload) bool { return other.Object.Key != w.Object.Key && other.isChanging() }
		return "it keeps failing: " + trouble.Message, p.Idle > neighbours || !slices.ContainsFunc(all, isBeside)
	case p.NeedsImages && w.missingImage(c) != "":
		return "it can't start: " + w.missingImage(c), true
	case blame == deployment.Failing && !p.IsAttended:
		return trouble.Message, p.Idle > max(p.Limit, w.Object.Fields.Duration("spec.rollback"))
	}
	return "", false
}

// extraTime returns how far the probes and the stops of some workloads' pods may exceed a limit.
func extraTime(late []workload, limit time.Duration) (extra time.Duration) {
	for _, w := range late {
		for _, p := range slices.Concat(w.pods, w.leaving) {
			extra = max(extra, p.probeTime()-limit, p.stopTime())
		}
	}
	return extra
}

// firstPart returns a reason without the output of the container, since notes are kept for ever.
func firstPart(message string) string {
	message, _, _ = strings.Cut(message, pod.LastLines)
	message, _, _ = strings.Cut(message, "\n")
	return message
}
