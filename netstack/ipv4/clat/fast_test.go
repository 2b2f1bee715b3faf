package clat

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

// TestNoFastPathIsSaidOnce shows that a kernel without eBPF support causes one warning and no
// failure.
func TestNoFastPathIsSaidOnce(t *testing.T) {
	var log bytes.Buffer
	d, err := New(Config{Machine: "/nonexistent", Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	d.openFast()
	d.hasten(&pod{})
	d.hasten(&pod{})
	if n := strings.Count(log.String(), "level="); n != 1 || !strings.Contains(log.String(), "no fast path for IPv4") {
		t.Errorf("said %d times:\n%s", n, &log)
	}
}
