package service

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

func TestSelectionAgreesWithAScan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := NewDirectory()
		for range 30 {
			name := rapid.SampledFrom([]string{"shop/a", "shop/b", "shop/c", "bank/a"}).Draw(t, "name")
			p, s := samplePod(name, "m1", 1, true), sampleSpec(name)
			p.Labels = rapid.MapOfN(rapid.SampledFrom([]string{"app", "tier"}), rapid.SampledFrom([]string{"x", ""}), 0, 2).Draw(t, "labels")
			p.Parent = rapid.SampledFrom([]string{"", "deployment/a", "deployment/b"}).Draw(t, "parent")
			s.Select, s.Parent = p.Labels, p.Parent
			d.Update(rapid.SampledFrom([]Change{
				{Pods: []Pod{p}}, {Services: []Spec{s}}, {GonePods: []api.Key{p.Key}}, {GoneServices: []api.Key{s.Key}},
			}).Draw(t, "change"))

			for _, s := range d.Services() {
				want := d.PodsIf(s.Selects)
				if !slices.EqualFunc(s.Endpoints, want, func(e Endpoint, p Pod) bool { return e.Pod == p.Name }) {
					t.Fatalf("%s leads to %v, want %v", s.Key, s.Endpoints, want)
				}
			}
		}
	})
}

func TestLoadingADirectoryIsLinear(t *testing.T) {
	bytesForEach := func(services int) uint64 {
		var c Change
		for i := range services {
			name := fmt.Sprint("shop/a", i)
			p, s := samplePod(name, "m1", byte(i), true), sampleSpec(name)
			p.Labels = map[string]string{"project": "shop", "app": name}
			s.Select = p.Labels
			c.Pods, c.Services = append(c.Pods, p), append(c.Services, s)
		}

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		NewDirectory().Update(c)
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / uint64(services)
	}

	if few, many := bytesForEach(50), bytesForEach(500); many > 2*few {
		t.Errorf("a service takes %d bytes among 50, and %d among 500", few, many)
	}
}
