package oci

import (
	"errors"
	"regexp"
	"slices"
	"testing"
	"time"
)

func TestAResumedFollowerIsToldOfLinesThatWereRotatedMeanwhile(t *testing.T) {
	dir, now := t.TempDir(), 0
	w := newLogWriter(dir, 1, LogLimits{SegmentBytes: 50, Segments: 2}, func() time.Time { return second(now) })
	defer w.end()
	for i, text := range []string{"a", "b", "c", "d", "e", "f", "last"} { // each fills a segment
		now = i
		w.write(codeStdout, []byte(text+"\n"), false)
	}
	stored := selected(t, dir, LogOptions{})
	var all []string
	for _, l := range stored {
		all = append(all, l.Text)
	}

	for name, c := range map[string]struct {
		o    LogOptions
		want []string
	}{
		"before the oldest line": {LogOptions{Since: second(1)}, append([]string{gapNote}, all...)},
		"with a search":          {LogOptions{Since: second(1), Grep: regexp.MustCompile("last")}, []string{gapNote, "last"}},
		"at the oldest line":     {LogOptions{Since: stored[0].At}, all},
		"without a time":         {LogOptions{}, all},
	} {
		var got []string
		done := errors.New("done")
		c.o.Follow = true
		err := followLog(t.Context(), dir, c.o, func(l LogLine) error {
			got = append(got, l.Text)
			if l.Text == "last" {
				return done
			}
			return nil
		})
		if !errors.Is(err, done) || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}

// A reader that resumes skips as many lines of the last time as it has received. The note must not count as one of them.
func TestTheNoteOfAGapIsEarlierThanTheNextLine(t *testing.T) {
	var got []LogLine
	j := lineJoiner{begun: true, gap: true}
	err := j.add(LogLine{At: second(1), Text: "next"}, func(l LogLine) error {
		got = append(got, l)
		return nil
	})
	if err != nil || len(got) != 2 || !got[0].At.Before(got[1].At) {
		t.Errorf("got %v, %v, want a note and a later line", got, err)
	}
}
