package podlogs_test

import (
	"errors"
	"os"
	"regexp"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/logtest"
)

const gapNote = "[lines of output may be missing: the log was rotated before they were read]"

func TestAResumedStreamAnnouncesLinesThatWereRotatedMeanwhile(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Write("web-0", 1, 3, logtest.Line(second(30), "first"), logtest.Line(second(31), "last"))
	m.Write("web-1", 1, 1, logtest.Line(second(32), "never rotated"))

	backlog := func(since time.Time, grep *regexp.Regexp) (lines []string) {
		live := errors.New("the backlog has ended")
		err := m.Stream(t.Context(), logs.Query{Key: shop, Follow: true, Since: since, Grep: grep}, func(l *apiv1.LogLine) error {
			if l.GetStream() == logs.StreamLive {
				return live
			}
			if l.GetPod() != "" {
				lines = append(lines, string(l.GetLine()))
			}
			return nil
		})
		if !errors.Is(err, live) {
			t.Fatal(err)
		}
		return lines
	}

	want(t, backlog(second(10), nil), gapNote, "first", "last", "never rotated")
	want(t, backlog(second(10), regexp.MustCompile("last")), gapNote, "last")
	want(t, backlog(second(30), nil), "first", "last", "never rotated")
	want(t, backlog(time.Time{}, nil), "first", "last", "never rotated")
}

func TestAFollowerIsToldOfARotationBeforeItsFirstLine(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Write("web-0", 1, 1)
	next := follow(t, m)

	if err := os.Remove(m.Segment("web-0", 1, 1)); err != nil {
		t.Fatal(err)
	}
	m.Write("web-0", 1, 3, logtest.Line(time.Now(), "later"), logtest.Line(time.Now(), "last"))
	want(t, []string{next(), next()}, gapNote, "later")
}

func TestAFollowerIsToldOfARotationBeforeItFoundThePod(t *testing.T) {
	m := logtest.New(t, 1<<30)
	next := follow(t, m)

	m.Write("web-0", 1, 3, logtest.Line(time.Now(), "later"), logtest.Line(time.Now(), "last"))
	want(t, []string{next(), next()}, gapNote, "later")
}
