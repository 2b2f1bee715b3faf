// Package logtest writes the logs of containers as their loggers do, for tests.
package logtest

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/kinds/host"
)

// Machine has pods of the namespace shop. A pod's ID is its name, and PARENT-N belongs to the deployment PARENT.
type Machine struct {
	*podlogs.Store
	Config podlogs.Config
	// Short says that the disk lacks room, and Ahead by how many nanoseconds the archive's clock is ahead.
	Short atomic.Bool
	Ahead atomic.Int64
	// Credentials are those of each pod, as far as the cluster knows them now.
	Credentials []string

	t testing.TB
}

// New returns a machine whose archive holds limit bytes.
func New(t testing.TB, limit int64) *Machine {
	m := &Machine{t: t}
	m.Config = podlogs.Config{
		StateDir: t.TempDir(), Limit: limit, Short: m.Short.Load, Log: slog.New(slog.DiscardHandler), Describe: describe,
		Now: func() time.Time { return time.Now().Add(time.Duration(m.Ahead.Load())) },

		Credentials: func(context.Context, api.Key, string) ([]string, error) { return slices.Clone(m.Credentials), nil },
	}
	m.Restart()
	return m
}

func describe(_ context.Context, ids []string) (map[string]logs.Pod, error) {
	pods := map[string]logs.Pod{}
	for _, id := range ids {
		parent, _, _ := strings.Cut(id, "-")
		pods[id] = logs.Pod{Namespace: "shop", Name: id, Parent: "deployment/shop/" + parent, Labels: map[string]string{"app": parent}}
	}
	return pods, nil
}

// Restart replaces the store, as a restart of the peer does.
func (m *Machine) Restart() { m.Store = podlogs.New(m.Config) }

func (m *Machine) dir(pod string) string {
	return filepath.Join(m.Config.StateDir, "pods", pod, "logs")
}

// Segment returns the path of a file of the log of a pod's container app.
func (m *Machine) Segment(pod string, run, part int) string {
	return filepath.Join(m.dir(pod), "app", fmt.Sprintf("%08d.%06d.log", run, part))
}

// Line returns a whole line of the standard output, as it is stored.
func Line(at time.Time, text string) string {
	return at.UTC().Format("2006-01-02T15:04:05.000000000Z") + " o f " + text + "\n"
}

// Write appends stored lines to a segment.
func (m *Machine) Write(pod string, run, part int, lines ...string) {
	path := m.Segment(pod, run, part)
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		m.check(os.MkdirAll(filepath.Dir(path), 0o755))
		m.Opened()
	}

	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	m.check(err)
	defer file.Close()
	_, err = file.WriteString(strings.Join(lines, ""))
	m.check(err)
}

// Say writes lines to a pod's first segment, now.
func (m *Machine) Say(pod string, texts ...string) {
	for _, text := range texts {
		m.Write(pod, 1, 1, Line(time.Now(), text))
	}
}

// Remove removes a pod, as the runtime does.
func (m *Machine) Remove(pod string) {
	m.Keep(m.t.Context(), host.PodSandbox{ID: pod}, m.dir(pod))
	m.check(os.RemoveAll(filepath.Dir(m.dir(pod))))
}

func (m *Machine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}
