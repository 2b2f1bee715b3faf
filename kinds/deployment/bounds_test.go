package deployment

import (
	"testing"

	"starling.dev/starling/kinds/internal/codec"
)

func TestWhenThereIsNoSurge(t *testing.T) {
	sharing := func(s *state) { withVolume(s); s.Spec[fieldShareVolumes] = "true" }
	hadVolume := func(s *state) { s.Revisions.PreviousSpec["spec.volumes.data.size"] = `"1Gi"` }
	leased := func(s *state) { s.Spec["spec.onLoss"] = `"failover"` }
	perMachine := func(s *state) {
		s.Spec["spec.perMachine"], s.Machines.Count, s.Machines.Silent = "true", codec.Some(5), codec.Some(2)
	}

	for _, tt := range []struct {
		name, pods string
		change     func(*state)
		want       bounds
	}{
		{"as the spec says", "v2", unchanged, bounds{3, 1, 0}},
		{"scaled", "v2", func(s *state) { s.Scaling.Replicas = "5000" }, bounds{MaxReplicas, 1, 0}},
		{"a volume", "v2", withVolume, bounds{3, 0, 1}},
		{"a shared one", "v2", sharing, bounds{3, 1, 0}},
		{"one of the previous revision", "v2", hadVolume, bounds{3, 0, 1}},
		{"no spare machine", "v2", func(s *state) { s.Machines.NoSpare = "a host port" }, bounds{3, 0, 1}},
		{"a lease", "v2", leased, bounds{3, 1, 0}},
		{"a lease in a drain", "v2 drained", leased, bounds{3, 0, 1}},
		{"silent machines hold up no other", "v2", perMachine, bounds{5, 0, 3}},
	} {
		s := rollingOut(tt.pods, tt.change)
		if got := boundsOf(s, templatesOf(s)); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}
