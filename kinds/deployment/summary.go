package deployment

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/kinds/internal/codec"
)

// summarize returns the status after a decision.
func summarize(s state, c conclusions, now time.Time) status {
	return status{
		Replicas: codec.Some(s.replicas()),
		Ready:    codec.Some(count(s.Slots, slot.serving)),
		Updated:  codec.Some(count(s.Slots, func(p slot) bool { return p.Template == c.Templates.Newest && !p.leaving() })),
		Newest:   s.Revisions.Newest,
		Previous: s.Revisions.Previous,
		Slots:    listSlots(s, c),

		Trial:    c.Trial,
		FailedAt: failedAt(s.Last, c.Trial, now),
		Verdict:  lastVerdict(s, c.Trial, now),
		Proofs:   codec.Some(c.Proofs),
		Next:     nextPods(s, c),

		Digests: c.Images.stored(s, c.Trial),
		Scale:   decideScale(s, now),

		Turns:      listTurns(s.Slots),
		StuckSince: stuckSince(s.Last, c.Turns, now),
		Ties:       listTies(s),
	}
}

func listSlots(s state, c conclusions) map[int]slotStatus {
	list := map[int]slotStatus{}
	for _, p := range s.Slots {
		if p.leaving() || p.Index >= listed {
			continue
		}

		running := c.Templates.get(p.Template).Revision
		if !p.running() || running == 0 {
			running = s.Last.Slots[p.Index].Running
		}
		wanted := c.Templates.get(c.Goal.of(p)).Revision
		list[p.Index] = slotStatus{Pod: s.podKey(p.Index).Name, Ready: p.serving(), Wanted: wanted, Running: running}
	}
	return list
}

// failedAt returns now if the trial has just failed, and the recorded time while the failure lasts.
func failedAt(last status, trial trial, now time.Time) time.Time {
	switch {
	case !trial.failed():
		return time.Time{}
	case trial.Failure != last.Trial.Failure:
		return now
	}
	return last.FailedAt
}

// lastVerdict returns the verdict on failed requests that has just ended the trial, or else the recorded one.
func lastVerdict(s state, trial trial, now time.Time) verdict {
	if trial.failed() && trial.Failure == s.Advice.Failure && trial.Failure != s.Last.Trial.Failure {
		return verdict{At: now, Reason: describeVerdict(s.Revisions.Newest, trial.Failure)}
	}
	return s.Last.Verdict
}

func describeVerdict(revision int64, failure string) string {
	return fmt.Sprintf("revision %d is rolled back: %s", revision, failure)
}

func listTurns(slots []slot) map[int]string {
	list := map[int]string{}
	for _, p := range slots {
		if p.Turn != "" {
			list[p.Index] = p.Turn
		}
	}
	return list
}

// stuckSince returns [status.StuckSince]. It lasts until a pod gets its turn, since one that keeps crashing seems to make progress at
// each start.
func stuckSince(last status, t turns, now time.Time) time.Time {
	switch {
	case t.StillWaiting && !last.StuckSince.IsZero():
		return last.StuckSince
	case t.Stuck:
		return now
	}
	return time.Time{}
}

// listTies returns the recorded ties, with those of the present replicas. Surge pods leave none.
func listTies(s state) map[string][]string {
	machineOf := map[string]string{}
	for _, machine := range slices.Sorted(maps.Keys(s.Last.Ties)) {
		for _, slot := range s.Last.Ties[machine] {
			machineOf[slot] = machine
		}
	}
	for index := range s.replicas() {
		if machine := s.Pods[index].TiedTo.Value; machine != "" {
			machineOf[strconv.Itoa(index)] = machine
		}
	}

	ties := map[string][]string{}
	for _, slot := range slices.Sorted(maps.Keys(machineOf)) {
		ties[machineOf[slot]] = append(ties[machineOf[slot]], slot)
	}
	return ties
}
