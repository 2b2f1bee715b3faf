package oci

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestRecentOutputIsReadOnceAndBounded(t *testing.T) {
	dir, mark, files := t.TempDir(), LogMark{}, map[segment][]byte{}
	write := func(run, part uint64, lines ...string) {
		s := segment{Run: run, Part: part}
		for _, line := range lines {
			files[s] = appendLogLine(files[s], time.Now(), codeStderr, false, []byte(line))
		}
		if err := os.WriteFile(filepath.Join(dir, s.name()), files[s], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	read := func() (lines []string) {
		next, err := readRecent(dir, 2, mark, func(_ time.Time, text string) { lines = append(lines, text) })
		if err != nil {
			t.Fatal(err)
		}
		mark = next
		return lines
	}

	write(1, 1, "of an earlier run")
	write(2, 1, "a")
	if got := fmt.Sprint(read(), read()); got != "[a] []" {
		t.Errorf("got %s", got)
	}

	write(2, 1, "b")
	write(2, 2, "c")
	if got := fmt.Sprint(read(), read()); got != "[b c] []" {
		t.Errorf("after a rotation: got %s", got)
	}

	write(2, 2, "too early")
	write(2, 3, slices.Repeat([]string{"flood"}, 10000)...)
	if got := read(); len(got) != recentBytes/(logHeader+len("flood\n")) || got[0] != "flood" || len(read()) > 0 {
		t.Errorf("after a flood: got %d lines", len(got))
	}
}
