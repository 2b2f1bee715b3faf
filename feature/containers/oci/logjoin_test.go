package oci

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestLongLinesAreReadWhole(t *testing.T) {
	dir, long := t.TempDir(), strings.Repeat("x", 100_000)
	w := newLogWriter(dir, 1, LogLimits{SegmentBytes: 40_000, Segments: 100}.withDefaults(), time.Now)
	defer w.end()

	// The long line spans segments, and the other stream interrupts it.
	w.write(codeStdout, []byte("first\n"), false)
	rest := w.write(codeStdout, []byte(long[:60_000]), false)
	w.write(codeStderr, []byte("between\n"), false)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var followed []string
	_ = followLog(ctx, dir, LogOptions{Follow: true}, func(l LogLine) error {
		followed = append(followed, l.Text)
		if l.Text == "between" {
			w.write(codeStdout, append(rest, long[60_000:]+"\nlast\n"...), false)
		} else if l.Text == "last" {
			stop()
		}
		return nil
	})
	if !slices.Equal(followed, []string{"first", "between", long, "last"}) {
		t.Errorf("followed %.10q", followed)
	}

	var tail []string
	list, _ := segments(dir)
	_, err := readSegments(t.Context(), dir, list, LogOptions{Tail: 2}, func(l LogLine) error {
		tail = append(tail, l.Text)
		return nil
	})
	if err != nil || !slices.Equal(tail, []string{long, "last"}) {
		t.Errorf("the last two lines are %.10q: %v", tail, err)
	}
}

func TestPartsOfALongLineEndWithWholeCharacters(t *testing.T) {
	for _, character := range []string{"ü", "語", "🐦"} {
		want, got, parts := "x"+strings.Repeat(character, 40_000), "", 0
		j := &lineJoiner{limit: 2 * maxLogLine}

		for output := []byte(want + "\n"); len(output) > 0; {
			text, rest, partial, _ := splitOutput(output)
			output = rest
			_ = j.add(LogLine{Stream: Stdout, Text: string(text), Partial: partial}, func(l LogLine) error { // it never fails
				got += strings.ToValidUTF8(l.Text, "?")
				parts++
				return nil
			})
		}
		if got != want || parts < 2 {
			t.Errorf("%s: %d parts, with %d broken characters", character, parts, strings.Count(got, "?"))
		}
	}
}
