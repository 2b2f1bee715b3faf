package oci

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Release 0.4.0 began no new segment when the clock stepped back.
func TestARangeMissesNoLineInAnUnsortedSegment(t *testing.T) {
	dir, start := t.TempDir(), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var data []byte
	var times []time.Time
	for i := range 10000 { // a line a second; the clock steps back by a minute after line 3000
		at := start.Add(time.Duration(i) * time.Second)
		if i >= 3000 {
			at = at.Add(-time.Minute)
		}
		data, times = appendLogLine(data, at, codeStdout, false, []byte("a line")), append(times, at)
	}
	if err := os.WriteFile(filepath.Join(dir, segment{Run: 1}.name()), data, 0o600); err != nil {
		t.Fatal(err)
	}

	for second := 2940; second < 3000; second++ {
		since := start.Add(time.Duration(second) * time.Second)
		until := since.Add(10 * time.Second)
		within := func(at time.Time) bool { return !at.Before(since) && at.Before(until) }
		span, err := FindLogSpan(dir, false, since, until)
		if err != nil {
			t.Fatal(err)
		}
		r, _, err := span.Last(dir, WholeLog)
		if err != nil {
			t.Fatal(err)
		}
		got, want := 0, 0
		if _, err := r.Read(dir, 1<<30, true, func(l LogLine) {
			if within(l.At) {
				got++
			}
		}); err != nil {
			t.Fatal(err)
		}
		for _, at := range times {
			if within(at) {
				want++
			}
		}
		if got != want {
			t.Fatalf("from second %d: %d of %d lines", second, got, want)
		}
	}
}
