package projects

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// podState is a pod of a workload at one instant.
type podState struct{ engine.Seen }

// isSilent reports whether its machine does not answer, so that its recorded state may be old.
func (p podState) isSilent() bool { return p.Eval.Silent != "" }

// mayRunItsSpec reports false only if it is known to wait for the images of its spec.
func (p podState) mayRunItsSpec() bool {
	image, _ := p.Eval.Step(pod.LoopImage)
	return p.isSilent() || p.Eval.Goal != api.TargetReady || image.State == lifecycle.StateDone
}

// isStuck reports whether it fails before its containers have ever started.
func (p podState) isStuck() bool {
	return p.Eval.Trouble().Code != "" && len(p.Object.Results["container"].Outputs) == 0 && !p.isSilent()
}

// hasEnded reports whether its containers have run, and don't run now.
func (p podState) hasEnded() bool {
	status := p.Object.Status()
	return status.Has("status.running") && !status.Bool("status.running")
}

// isChangedSince reports whether it has got its spec since a clock reading. Otherwise it still runs an earlier revision, or earlier values.
func (p podState) isChangedSince(stamp uint64) bool {
	return slices.ContainsFunc(p.Folded.Revs(), func(rev crdt.Rev) bool { return rev.IsRev && rev.Stamp >= stamp })
}

// isAtWork reports whether it is on its way and has not failed with its current spec, or waits for a reason that no revision has caused.
func (p podState) isAtWork() bool {
	waits := []string{api.VolumeConverting, api.VolumeRestoring, api.NoMajority}
	if p.isSilent() {
		return false
	}
	if slices.Contains(waits, p.Eval.Trouble().Code) {
		return true
	}

	// The failures of a step that waits for another, such as the pull of a repaired image, are those of the spec before.
	hasFailed := func(s lifecycle.StepState) bool {
		return s.Result.Failures > 0 && !s.Dirty && s.State != lifecycle.StateWaiting
	}
	return p.Eval.Verdict == lifecycle.Progressing && !slices.ContainsFunc(p.Eval.Steps, hasFailed)
}

// probeTime returns how long its probes may take, while they have no verdict.
func (p podState) probeTime() time.Duration {
	if ready, _ := p.Eval.Step(api.TargetReady); ready.State == lifecycle.StateRunning {
		return ready.Until.Sub(ready.Since) - pod.ReadyTimeout
	}
	return 0
}

// stopTime returns how long its machine may take to end the containers that it is replacing or removing.
func (p podState) stopTime() time.Duration {
	step, _ := p.Eval.Step("container")
	if !p.Object.Status().Bool("status.running") || (step.State != lifecycle.StateRunning && step.State != lifecycle.StateUndoing) {
		return 0
	}

	longest := grace.StopTime(p.Object.Fields)
	if before, err := p.Folded.SpecAt(p.Folded.Previous()...); err == nil { // an old container stops with its own
		longest = max(longest, grace.StopTime(before))
	}
	return longest
}
