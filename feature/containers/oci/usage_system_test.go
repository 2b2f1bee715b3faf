//go:build system

package oci

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

func TestUsageIsOfWhatRuns(t *testing.T) {
	f := newFixture(t)
	f.ensure(app("wait"))
	list, err := f.Usage(f.ctx)
	if err != nil || len(list) != 1 {
		t.Fatalf("Usage returned %+v, %v", list, err)
	}
	if u := list[0]; u.Container != "app" || u.CPU <= 0 || u.Memory <= 0 {
		t.Errorf("Usage returned %+v", u)
	}
	before := list[0].CPU
	if _, code := f.output("app", "/bin/probe", "env"); code != 0 {
		t.Fatalf("the command ended with %d", code)
	}
	if list, err = f.Usage(f.ctx); err != nil || len(list) != 1 || list[0].CPU <= before {
		t.Errorf("after a command ran, Usage returned %+v, %v; it was %v", list, err, before)
	}
	if err := f.Sweep(f.ctx, func(string) bool { return false }); err != nil {
		t.Fatal(err)
	}
	if list, err = f.Usage(f.ctx); err != nil || len(list) != 0 {
		t.Errorf("of nothing Usage returned %+v, %v", list, err)
	}
}

func TestWithoutTheMemoryCgroup(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.NoMemoryCgroup = true })
	f.ensure(app("wait"))
	limited := app("wait")
	limited.Memory = 64 << 20
	var refusal *lifecycle.Error
	if _, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{limited}); !errors.As(err, &refusal) ||
		refusal.Code != api.NoMemoryCgroup {
		t.Errorf("a container with a limit: %v", err)
	}
	if list, err := f.Usage(f.ctx); err != nil || len(list) != 1 || list[0].CPU <= 0 || list[0].Memory != 0 {
		t.Errorf("Usage returned %+v, %v; want the first container, without its memory", list, err)
	}
}

// A pod can write to its own /etc/hosts. A restart then frees the space, so the size must show
// who takes it. And the peer must not read it all.
func TestLargeHostsFile(t *testing.T) {
	f := newFixture(t)
	f.ensure(app("wait"))
	hosts := filepath.Join(f.etcDir(f.pod.ID), "hosts")
	const size = 64 << 20
	if err := os.WriteFile(hosts, make([]byte, size), 0); err != nil {
		t.Fatal(err)
	}
	if list, err := f.Layers(f.ctx); err != nil || len(list) != 1 || list[0].Bytes < size {
		t.Errorf("Layers returned %+v, %v", list, err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f.ensure(app("wait"))
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > size/2 {
		t.Errorf("Ensure took %d MB of memory", took>>20)
	}
	if out, _ := f.output("app", "/bin/probe", "cat", "/etc/hosts"); out != f.pod.Hosts {
		t.Errorf("afterwards /etc/hosts has %d bytes", len(out))
	}
}
