package deployment

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
)

// A new revision is on trial until all pods have run it for a while. If it fails meanwhile, the pods return to
// the last revision that passed. The spec stays as people wrote it.

const (
	defaultPatience = 2 * time.Minute
	// Probation is how long a trial lasts after all pods were ready.
	Probation = time.Minute
)

// patience returns how long a pod of a new revision may fail, or 0 if there is no limit.
func patience(spec fields.DeploymentSpec) time.Duration {
	if spec.HasRollback() || pod.HasVolumes(api.Fields(spec)) {
		return spec.Rollback()
	}
	return defaultPatience
}

// trialID identifies a trial by its revision, its template and lifecycle.retry.
type trialID string

func newTrialID(revision int64, template hash, retry int64) trialID {
	return trialID(fmt.Sprintf("%d-%s-%d", revision, template, retry))
}

func (id trialID) template() hash {
	_, rest, _ := strings.Cut(string(id), "-")
	template, _, _ := strings.Cut(rest, "-")
	return hash(template)
}

func (id trialID) hasRetryCount(n int64) bool {
	return strings.HasSuffix(string(id), fmt.Sprint("-", n))
}

// judgeTrial returns the trial of the newest revision. It fails by a pod that crashes again and again, by one that fails for too long,
// or by failed requests. A failure is final.
func judgeTrial(s state, t *templates, now time.Time) trial {
	wanted := t.byPercentage(s)
	trial := currentTrial(s, t, wanted)
	deadline := trial.Deadline
	trial.Deadline = time.Time{} // it stays only while its pod fails
	if trial.failed() {
		return trial
	}

	if trial.Complete.IsZero() && s.Percent == 100 && len(wanted) > 0 && isEverywhere(s, t, wanted) {
		trial.Complete = now
	}
	isOver := trial.pastProbation(now) && deadline.IsZero()
	if isOver || !s.Revisions.canRollBack() || s.Paused || !slices.Contains(wanted, t.Newest) {
		return trial
	}

	if s.Spec.RollbackOnErrors() && s.Advice.Failure != "" && trialID(s.Advice.Trial) == trial.ID && !trial.ValuesOnly {
		return trial.fail(s.Advice.Failure, s.Revisions.Newest)
	}
	return judgePods(s, t.Newest, trial, deadline, now)
}

// judgePods returns a trial after the failures of its pods. It watches one failing pod at a time, whose deadline it is given.
// The deadline ends when that pod works or loses the newest template, as when a drain needs the canary as a stand-in. A later
// failure gets the whole time again.
func judgePods(s state, newest hash, trial trial, deadline, now time.Time) trial {
	watched := trial.Slot
	for _, p := range s.Slots {
		isWatched := !deadline.IsZero() && watched == codec.Some(p.Index)
		fails := p.Trouble.Message != ""

		switch {
		case p.Template != newest || p.leaving() || p.works() || exceedsRoom(s, p):
		case p.Trouble.CrashLoop, fails && isWatched && !now.Before(deadline):
			return trial.fail(p.Trouble.Message, s.Revisions.Newest)
		case isWatched: // also if another pod has begun to fail since
			trial.Deadline, trial.Slot = deadline, codec.Some(p.Index)
		case fails && trial.Deadline.IsZero():
			trial.Deadline, trial.Slot = now.Add(patience(s.Spec)), codec.Some(p.Index)
		}
	}
	return trial
}

// exceedsRoom reports whether a surge pod has no machine, while another with its template has one. The rollout goes on with that one.
func exceedsRoom(s state, p slot) bool {
	replicas := s.replicas()
	fits := func(other slot) bool {
		return other.Index >= replicas && other.Template == p.Template && !other.Unplaceable
	}
	return p.Index >= replicas && p.Unplaceable && slices.ContainsFunc(s.Slots, fits)
}

// fail returns the trial after its failure. That rejects the revision, unless only its values were on trial.
func (t trial) fail(reason string, revision int64) trial {
	t.Failure, t.Deadline = reason, time.Time{}
	if !t.ValuesOnly {
		t.Rejected = revision
	}
	return t
}

// isEverywhere reports whether all pods run the newest revision, except those that belong to silent machines.
func isEverywhere(s state, t *templates, wanted []hash) bool {
	silent := max(s.Machines.Silent.Value, s.Machines.Stranded)
	working := count(s.Slots, func(p slot) bool { return p.works() && p.Template == t.Newest })
	return progressOf(s, t, wanted, false).done() || (silent > 0 && working >= max(len(wanted)-silent, 1))
}

// currentTrial returns the recorded trial, or the next one, with the pods' evidence about earlier ones.
func currentTrial(s state, t *templates, wanted []hash) trial {
	id, pins := newTrialID(s.Revisions.Newest, t.Newest, s.Retry), configPins(s.Revisions.Pins.Value)
	trial := s.Last.Trial
	if trial.ID != id && beginsTrial(s, pins) {
		trial = nextTrial(s)
	}

	if s.Revisions.PassedByPods > 0 {
		trial.Passed, trial.PassedPins = s.Revisions.PassedByPods, nil
	}
	if s.Percent < 100 && progressOf(s, t, wanted, false).done() {
		trial.PassedPins = nil // the current values work, although the trial may never end
	}
	trial.ID, trial.Pins, trial.WorkingPins = id, pins, workingPins(s, t, wanted)
	return trial
}

// beginsTrial reports whether a changed template or a retry begins another trial. Otherwise the recorded one goes on: new values of
// secrets don't give a failing revision more time. They do begin one if it is healthy, so that it is not blamed for them.
func beginsTrial(s state, pins []string) bool {
	last := s.Last.Trial
	isRetried := !last.ID.hasRetryCount(s.Retry)
	allServe := count(s.Slots, slot.serving) == len(s.Slots)
	isHealthy := !last.Complete.IsZero() && last.Deadline.IsZero() && allServe
	hasNewConfigs := len(last.Pins) > 0 && !slices.Equal(last.Pins, pins)
	return s.Last.Newest != s.Revisions.Newest || last.failed() || hasNewConfigs || (isHealthy && !isRetried)
}

// nextTrial returns a new trial, which knows how the recorded one has ended.
func nextTrial(s state) trial {
	last, sameRevision := s.Last.Trial, s.Last.Newest == s.Revisions.Newest
	next := trial{
		ValuesOnly: sameRevision && last.revisionPassed(),
		Passed:     s.Last.passedBefore(s.Revisions.Newest), Rejected: last.Rejected, PassedPins: last.PassedPins,
	}

	if last.succeeded() {
		next.PassedPins = last.Pins
	}
	if !sameRevision && !last.Deadline.IsZero() && !last.revisionPassed() { // it was replaced while it was failing
		next.Rejected = s.Last.Newest
	}
	return next
}
