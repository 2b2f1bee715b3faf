package oci

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var logEpoch = time.Unix(1e9, 0).UTC()

func second(n int) time.Time { return logEpoch.Add(time.Duration(n) * time.Second) }

func selected(t rapid.TB, dir string, o LogOptions) (lines []LogLine) {
	list, err := segments(dir)
	if err == nil {
		_, err = readSegments(context.Background(), dir, list, o, func(l LogLine) error {
			lines = append(lines, l)
			return nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func TestATailOrARangeHasTheSameLinesAsTheWholeLog(t *testing.T) {
	root := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		dir, err := os.MkdirTemp(root, "")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)

		now := 0
		for run := range rapid.Uint64Range(1, 3).Draw(t, "runs") {
			now -= rapid.IntRange(0, 3).Draw(t, "overlap")
			w := newLogWriter(dir, run+1, LogLimits{SegmentBytes: 20 << 10, Segments: 100}, func() time.Time { return second(now) })
			for i := range rapid.IntRange(0, 40).Draw(t, "writes") {
				now += rapid.IntRange(0, 2).Draw(t, "pause")
				stream := rapid.SampledFrom([]byte{codeStdout, codeStderr}).Draw(t, "stream")
				text := fmt.Sprintln("line", i, strings.Repeat("x", rapid.SampledFrom([]int{0, 10, 1500}).Draw(t, "length")))
				if i%8 == 7 && rapid.Bool().Draw(t, "unfinished") {
					text = strings.Repeat("y", maxLogLine+1)
				}
				w.write(stream, []byte(text), false)
			}
			w.write(codeStdout, []byte("last\n"), true)
			w.write(codeStderr, []byte("last\n"), true)
			w.end()
		}

		o := LogOptions{Tail: rapid.IntRange(0, 20).Draw(t, "tail")}
		if rapid.Bool().Draw(t, "has a start") {
			o.Since = second(rapid.IntRange(-5, 80).Draw(t, "since"))
		}
		if rapid.Bool().Draw(t, "has an end") {
			o.Until = second(rapid.IntRange(-5, 80).Draw(t, "until"))
		}
		if rapid.Bool().Draw(t, "searches") {
			o.Grep = regexp.MustCompile("line 1")
		}

		var want []LogLine
		keep := matching(context.Background(), o, func(l LogLine) error {
			want = append(want, l)
			return nil
		})
		for _, l := range selected(t, dir, LogOptions{}) {
			_ = keep(l)
		}
		if o.Tail > 0 {
			want = want[max(0, len(want)-o.Tail):]
		}
		if got := selected(t, dir, o); !slices.Equal(got, want) {
			t.Fatalf("got %d lines, want %d:\n%.20v\n%.20v", len(got), len(want), got, want)
		}
	})
}

// logOf writes one line for each of some seconds, after a mark that may be empty.
func logOf(t *testing.T, mark string, seconds ...int) (dir string) {
	stored := []byte(mark)
	for _, n := range seconds {
		stored = appendLogLine(stored, second(n), codeStdout, false, fmt.Append(nil, "line ", n))
	}

	dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, segment{Run: 1, Part: 1}.name()), stored, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func secondsFrom(first, count int) (list []int) {
	for n := range count {
		list = append(list, first+n)
	}
	return list
}

func TestATailOrARangeCostsLittleOfALongLog(t *testing.T) {
	const lines = 100_000
	dir := logOf(t, sortedMark, secondsFrom(0, lines)...)
	for name, o := range map[string]LogOptions{
		"tail":            {Tail: 10},
		"since":           {Since: second(lines - 10)},
		"until":           {Until: second(10)},
		"range":           {Since: second(50_000), Until: second(50_010)},
		"tail of a range": {Tail: 10, Until: second(50_000)},
	} {
		var got []LogLine
		allocations := testing.AllocsPerRun(1, func() { got = selected(t, dir, o) }) // each line that is read takes one
		if len(got) != 10 || allocations > lines/100 {
			t.Errorf("%s: got %d lines with %.0f allocations, want 10 with at most %d", name, len(got), allocations, lines/100)
		}
	}
}

func TestTheWritersSegmentsAreBisected(t *testing.T) {
	dir, now := t.TempDir(), 0
	w := newLogWriter(dir, 1, LogLimits{SegmentBytes: 1000, Segments: 100}, func() time.Time { return second(now) })
	defer w.end()
	for now = range 100 {
		w.write(codeStdout, []byte("line\n"), false)
	}

	span, err := FindLogSpan(dir, false, second(60), second(61))
	if size := span.to - span.from; err != nil || size > 100 {
		t.Errorf("the span of one line has %d bytes (%v), want at most 100", size, err)
	}
}

func TestARangeSurvivesAClockThatWasSetBack(t *testing.T) {
	dir := logOf(t, "", slices.Concat(secondsFrom(5000, 100), secondsFrom(0, 1000))...)
	for _, o := range []LogOptions{{Since: second(5000)}, {Until: second(100)}} {
		if got := selected(t, dir, o); len(got) != 100 {
			t.Errorf("%+v: got %d lines, want 100", o, len(got))
		}
	}
}

func TestAFollowerBeginsBeforeALineThatIsStillUnfinished(t *testing.T) {
	dir, long := t.TempDir(), strings.Repeat("y", 3*maxLogLine)
	w := newLogWriter(dir, 1, LogLimits{SegmentBytes: 20 << 10, Segments: 100}, time.Now)
	rest := w.write(codeStdout, []byte(long), false)

	span, err := FindLogSpan(dir, false, time.Time{}, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	r, _, err := span.Last(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	w.write(codeStdout, rest, true)
	w.end()

	var got []string
	_, err = r.Read(dir, math.MaxInt, false, func(l LogLine) { got = append(got, l.Text) })
	if err != nil || !slices.Equal(got, []string{long}) {
		t.Errorf("got %d lines (%v), want the whole long one", len(got), err)
	}
}

func TestARangeHasTheLinesOfASmallStepBackOfTheClock(t *testing.T) {
	dir, now := t.TempDir(), 0
	w := newLogWriter(dir, 1, LogLimits{}.withDefaults(), func() time.Time { return second(now) })
	for _, now = range slices.Concat(secondsFrom(0, 500), secondsFrom(498, 500)) {
		w.write(codeStdout, []byte("line\n"), false)
	}
	w.end()

	for from := 496; from <= 501; from++ {
		want := 1
		if from == 498 || from == 499 {
			want = 2
		}
		if got := selected(t, dir, LogOptions{Since: second(from), Until: second(from + 1)}); len(got) != want {
			t.Errorf("second %d has %d lines, want %d", from, len(got), want)
		}
	}
}

func TestATailHasAllOfALongLineThatMuchOtherOutputHasInterrupted(t *testing.T) {
	dir, long := t.TempDir(), strings.Repeat("y", 2*maxLogLine)
	w := newLogWriter(dir, 1, LogLimits{}.withDefaults(), time.Now)
	rest := w.write(codeStdout, []byte(long), false)
	w.write(codeStderr, []byte(strings.Repeat("noise\n", 20_000)), false)
	w.write(codeStdout, rest, true)
	w.end()

	if got := selected(t, dir, LogOptions{Tail: 1}); len(got) != 1 || got[0].Text != long {
		t.Errorf("got %d lines, %.20v; want the whole long one", len(got), got)
	}
}
