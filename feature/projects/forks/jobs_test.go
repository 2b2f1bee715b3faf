package forks

import (
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

func TestAJobThatFillsAVolumeWithoutACopyLacksItsResult(t *testing.T) {
	copies := []*apiv1.VolumeSnapshot{{Key: &apiv1.Key{Name: "db"}}}
	for volume, want := range map[string]bool{"db": false, "assets": true} {
		if got := mountsEmpty(api.Fields{"spec.containers.app.mounts.data.volume": api.Str(volume)}, copies); got != want {
			t.Errorf("%s counts as empty: %t", volume, got)
		}
	}
}
