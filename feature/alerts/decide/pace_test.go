package decide

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// paused returns a sender that has just begun the longest pause, and the warnings that have led to it.
func paused(t *testing.T) (*single, []Problem) {
	t.Helper()
	s, warnings := newSingle(), several(40, "w", warning)
	for i := range warnings {
		s.run(round, warnings[:i+1]...)
	}
	for len(s.entries) < len(warnings) || slices.ContainsFunc(s.entries, Entry.Waits) {
		s.run(round, warnings...)
	}

	if s.pace.wait != maxPause {
		t.Fatalf("the pause is %v", s.pace.wait)
	}
	s.messages = nil
	return s, warnings
}

func TestOnlyCriticalNewsCutsThePauseShort(t *testing.T) {
	s, problems := paused(t)
	problems = append(problems, warning("b:X"))
	s.run(s.rules.For+2*round, problems...)
	s.want(t)

	problems[0] = critical(problems[0].ID)
	s.run(2*round, problems...)
	s.want(t, "critical w0:X, warning b:X")

	s.run(s.rules.For+2*round, append(problems, critical("c:X"))...)
	s.want(t, "critical c:X")
}

func TestCriticalNewsCutsFewPausesShort(t *testing.T) {
	s, problems := paused(t)
	for i := range problems {
		problems[i] = critical(problems[i].ID)
		s.run(round, problems...)
	}
	if len(s.messages) != 6 {
		t.Errorf("ten minutes have %d messages, want five at once and one more", len(s.messages))
	}

	s.run(maxPause, problems...)
	if told := strings.Count(strings.Join(s.messages, " "), "critical"); told != len(problems) {
		t.Errorf("the receiver knows %d critical problems", told)
	}
}

func TestCriticalNewsWaitsForAReceiverThatHasFailed(t *testing.T) {
	s, problems := paused(t)
	s.Failed(s.now, 20*time.Minute)
	problems = append(problems, critical("c:X"))
	s.run(20*time.Minute, problems...)
	s.want(t)
	s.run(round, problems...)
	s.want(t, "critical c:X")
}
