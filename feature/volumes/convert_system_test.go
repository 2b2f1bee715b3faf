//go:build system

package volumes

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// addPlain adds a volume from before the pool. onStop runs when its pod is asked to stop.
func (m *machine) addPlain(onStop func(dir string)) (api.Key, string) {
	m.upgraded = false
	key, dir := m.add("db", 0)
	m.upgraded = true
	must(m.t, m.write(dir+"/table", 20))

	m.Again = func(ctx context.Context, key api.Key, _ string) {
		if _, err := m.Hold(ctx, m.states[key].Volume, host.Hold{Machine: "m1"}); errors.Is(err, errConverting) {
			onStop(dir)
		}
	}
	return key, dir
}

// start starts the pod of a volume again, and returns its directory.
func (m *machine) start(key api.Key) string {
	m.t.Helper()
	_, err := m.Hold(m.t.Context(), m.states[key].Volume, host.Hold{Machine: "m1"})
	must(m.t, err)
	dir, err := m.Use(m.t.Context(), "pod-db", key, m.states[key].Version())
	must(m.t, err)
	return dir
}

func TestConvertedVolumeHasTheLastWriteAndAHistory(t *testing.T) {
	m := newMachine(t, "2G")
	key, old := m.addPlain(func(dir string) {
		must(t, os.WriteFile(dir+"/table", []byte("last"), 0o600))
		must(t, m.Release("pod-db", nil))
	})

	for _, want := range []bool{true, false} {
		if got, err := Convert(t.Context(), m.Store, key); got != want || err != nil {
			t.Fatalf("converted: %v, %v; want %v", got, err, want)
		}
	}

	if got, _ := os.ReadFile(m.start(key) + "/table"); string(got) != "last" {
		t.Errorf("the table has %.20q", got)
	}
	if _, err := os.Stat(old); err == nil {
		t.Error("the directory is left")
	}
	_, err := TakeTimed(t.Context(), m.Store, key, "tag")
	must(t, err)
}

func TestFailedConversionLeavesTheDirectory(t *testing.T) {
	for name, prepare := range map[string]func(m *machine) context.Context{
		"it is interrupted": func(m *machine) context.Context {
			ctx, cancel := context.WithCancel(m.t.Context())
			m.addPlain(func(string) { cancel() })
			return ctx
		},
		"the disk lacks room": func(m *machine) context.Context {
			_, dir := m.addPlain(func(string) { m.t.Error("the pod has to stop") })
			must(m.t, allocate(dir+"/large", 1<<30))
			return m.t.Context()
		},
		"a peer is older": func(m *machine) context.Context {
			m.addPlain(func(string) { m.t.Error("the pod has to stop") })
			m.upgraded = false
			return m.t.Context()
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, "2G")
			ctx := prepare(m)
			key := m.keys()[0]

			if _, err := Convert(ctx, m.Store, key); err == nil {
				t.Error("it is converted")
			}

			data, _ := filepath.Glob(m.Dir + "/shop.db/*/fs")
			if dir := m.start(key); dir != m.Dir+"/shop.db/1/fs/data" || len(data) != 1 {
				t.Errorf("the pod gets %s, of %v", dir, data)
			}
		})
	}
}
