package deployment

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/internal/codec"
)

func describeTrial(t trial) string {
	text := fmt.Sprintf("passed %d, rejected %d", t.Passed, t.Rejected)
	text += when(t.ValuesOnly, ", values only")
	text += when(!t.Complete.IsZero(), ", complete")
	text += when(!t.Deadline.IsZero(), fmt.Sprintf(", slot %d has %s", t.Slot.Value, t.Deadline.Sub(now)))
	return text + when(t.failed(), ", "+t.Failure)
}

func TestTheVerdictOfATrial(t *testing.T) {
	watching := func(slot int, left time.Duration) func(*state) {
		return func(s *state) { s.Last.Trial.Slot, s.Last.Trial.Deadline = codec.Some(slot), now.Add(left) }
	}
	completeFor := func(d time.Duration) func(*state) { return func(s *state) { s.Last.Trial.Complete = now.Add(-d) } }
	noWayBack := func(s *state) { s.Revisions.Rollback = codec.Optional[bool]{} }
	stranded := func(s *state) { s.Machines.Stranded = 1 }
	retried := func(s *state) { failureRecorded(s); s.Retry = 1 }
	replacedWhileFailing := func(s *state) { s.Last = status{Newest: 2, Trial: trial{Passed: 1, Deadline: now}} }
	newConfig := func(s *state) {
		s.Last.Trial.Complete, s.Last.Trial.Pins = now.Add(-time.Hour), []string{"config/c:a@1"}
		s.Revisions.Pins = codec.Some([]string{"config/c:a@2"})
		s.Slots[0].Template = templatesOf(*s).Newest
	}
	failedRequests := func(s *state) {
		s.Spec[fieldOnErrors], s.Advice = "true", Advice{Trial: string(s.Last.Trial.ID), Failure: "requests fail"}
	}

	for _, tt := range []struct {
		name, pods string
		change     func(*state)
		want       string
	}{
		{"halfway", "v3, v2, v2", unchanged, "passed 2, rejected 0"},
		{"all pods work", "v3, v3, v3", unchanged, "passed 2, rejected 0, complete"},
		{"one is still proving", "v3, v3, v3 proving", unchanged, "passed 2, rejected 0"},
		{"one is on a silent machine", "v3, v3, v2 starting", stranded, "passed 2, rejected 0, complete"},
		{"a pod begins to fail", "v2, v3 failing", unchanged, "passed 2, rejected 0, slot 1 has 2m0s"},
		{"a second one gets no more time", "v3 failing, v3 failing", watching(1, time.Minute), "passed 2, rejected 0, slot 1 has 1m0s"},
		{"it recovers", "v2, v3", watching(1, time.Minute), "passed 2, rejected 0"},
		{"its time is over", "v3 failing, v3 failing", watching(1, 0), "passed 2, rejected 3, it fails"},
		{"no surge pod fits", "v2, v2, v2, v3 unplaced failing", unchanged, "passed 2, rejected 0, slot 3 has 2m0s"},
		{"one of two fits", "v2, v2, v2, v3 unplaced failing, v3", watching(3, 0), "passed 2, rejected 0"},
		{"a replica does not fit", "v3 unplaced failing, v2, v2, v3", unchanged, "passed 2, rejected 0, slot 0 has 2m0s"},
		{"a crash loop", "v3 crashing", unchanged, "passed 2, rejected 3, it crashes"},
		{"an old pod crashes", "v2 crashing", unchanged, "passed 2, rejected 0"},
		{"during a pause", "v3 crashing", paused, "passed 2, rejected 0"},
		{"without a way back", "v3 crashing", noWayBack, "passed 2, rejected 0"},
		{"in the probation", "v3 crashing", completeFor(Probation), "passed 2, rejected 3, complete, it crashes"},
		{"after it", "v3 crashing", completeFor(Probation + 1), "passed 2, rejected 0, complete"},
		{"requests fail", "v3, v2, v2", failedRequests, "passed 2, rejected 3, requests fail"},
		{"a failure is final", "v3, v3, v3", failureRecorded, "passed 2, rejected 3, it crashes"},
		{"until a retry", "v2, v2, v2", retried, "passed 2, rejected 3"},
		{"the revision before was failing", "v1, v1, v1", replacedWhileFailing, "passed 1, rejected 2"},
		{"a config is not blamed on the revision", "v3 crashing", newConfig, "passed 2, rejected 0, values only, it crashes"},
	} {
		s := rollingOut(tt.pods, tt.change)
		if got := describeTrial(judgeTrial(s, templatesOf(s), now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestLongOutputIsCutBetweenLines(t *testing.T) {
	long := strings.Repeat("x", 1000)
	for output, want := range map[string]string{"\na\nb": "\na\nb", "\n" + long + "\nlast": "\nlast", "\ny" + long: "\n" + long} {
		if got := endOf(output); got != want {
			t.Errorf("the end of %q is %q", output, got)
		}
	}
}
