package oci

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAFollowerIsToldOfLinesThatItHasMissed(t *testing.T) {
	dir := t.TempDir()
	w := newLogWriter(dir, 1, LogLimits{SegmentBytes: 100, Segments: 3}, time.Now)
	defer w.end()
	write := func(from, to int) {
		for n := from; n <= to; n++ {
			w.write(codeStdout, fmt.Appendln(nil, n), false)
		}
	}

	write(1, 1)
	var got []string
	done := errors.New("done")
	err := followLog(t.Context(), dir, LogOptions{Follow: true}, func(l LogLine) error {
		got = append(got, l.Text)
		switch l.Text {
		case "1":
			write(2, 4) // the next segment begins
		case "4":
			write(5, 50) // the log rotates past the follower
		case "50":
			return done
		}
		return nil
	})

	notes := strings.Count(strings.Join(got, "\n"), gapNote)
	if !errors.Is(err, done) || notes != 1 || got[4] != gapNote {
		t.Errorf("the follower got %q, %v", got, err)
	}
}

func TestTailReadsOverSegments(t *testing.T) {
	dir := t.TempDir()
	w := newLogWriter(dir, 7, LogLimits{SegmentBytes: 100, Segments: 100}, func() time.Time { return time.Unix(1, 0) })
	var want []string
	for n := range 10 {
		want = append(want, fmt.Sprint("line ", n))
		w.write(codeStderr, []byte(want[n]+"\n"), false)
	}
	w.end()
	list, err := segments(dir)
	if err != nil || len(list) < 4 {
		t.Fatalf("segments: %v, %v", list, err)
	}
	var got []string
	_, err = readSegments(context.Background(), dir, list, LogOptions{Tail: 6}, func(l LogLine) error {
		got = append(got, l.Text)
		return nil
	})
	if err != nil || !slices.Equal(got, want[4:]) {
		t.Errorf("the last 6 lines are %q, %v", got, err)
	}
}

func TestALogEndsAtTheLineThatWasLastWhenReadingBegan(t *testing.T) {
	for name, size := range map[string]int64{"one segment": 1 << 20, "two segments": 100} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			w := newLogWriter(dir, 1, LogLimits{SegmentBytes: size, Segments: 100}, time.Now)
			defer w.end()

			want := []string{"first", "second", "last"}
			for _, text := range want {
				w.write(codeStdout, []byte(text+"\n"), false)
			}
			list, err := segments(dir)
			if err != nil {
				t.Fatal(err)
			}

			var got []string
			_, err = readSegments(t.Context(), dir, list, LogOptions{}, func(l LogLine) error {
				if l.Text == "first" {
					w.write(codeStdout, []byte("later\n"), false)
				}
				got = append(got, l.Text)
				return nil
			})
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("read %q: %v", got, err)
			}
		})
	}
}

func TestLinesThatWereRotatedBeforeTheReadingBeganGetNoNote(t *testing.T) {
	dir := t.TempDir()
	for _, run := range []uint64{1, 3} {
		w := newLogWriter(dir, run, LogLimits{SegmentBytes: 100, Segments: 100}, time.Now)
		w.write(codeStdout, fmt.Appendln(nil, "run", run), false)
		w.end()
	}
	list, err := segments(dir)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	_, err = readSegments(t.Context(), dir, list, LogOptions{}, func(l LogLine) error {
		got = append(got, l.Text)
		return nil
	})
	if want := []string{"run 1", "run 3"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
