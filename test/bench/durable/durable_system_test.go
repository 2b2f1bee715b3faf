//go:build system

package durable

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const valueSize = 300

func newEtcd(t testing.TB, clients int) *Etcd {
	t.Helper()
	e, err := StartEtcd(t.Context(), t.TempDir(), clients, valueSize)
	if errors.Is(err, ErrNoEtcd) {
		t.Skip("etcd is not installed (Debian: etcd-server)")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	return e
}

// TestComparison checks that both sides really write. The run is too short for meaningful figures.
func TestComparison(t *testing.T) {
	e := newEtcd(t, 4)
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	write := func(context.Context, int) error {
		_, err := file.Write(make([]byte, valueSize))
		return errors.Join(err, file.Sync())
	}
	var report strings.Builder
	c := Comparison{Clients: 4, Rounds: 1, Lasting: 100 * time.Millisecond, Out: &report}
	ratios, err := c.Compare(t.Context(), Side{"file", write, OwnCPU}, Side{"etcd", e.Put, e.CPU})
	if err != nil {
		t.Fatal(err)
	}
	if ratios.Rate <= 0 || ratios.P99 <= 0 || ratios.CPU <= 0 || !strings.Contains(report.String(), "file / etcd") {
		t.Fatalf("%+v\n%s", ratios, report.String())
	}
}
