package imagestore

import (
	"testing"
	"time"

	"github.com/containerd/containerd/v2/core/images"
)

func TestAnUpgradeLeavesATagItsMeaning(t *testing.T) {
	named := func(second int64, labels map[string]string) version {
		return versionOf(images.Image{CreatedAt: time.Unix(second, 0), Labels: labels})
	}
	loaded := named(1, map[string]string{labelLoaded: "true"})

	for name, tt := range map[string]struct {
		other version
		wins  bool
	}{
		"a later pull by an earlier release": {named(2, nil), true},
		"its copy by an earlier release":     {named(1, nil), false},
		"a later pull":                       {named(2, map[string]string{labelOrigin: string(originPulled)}), false},
	} {
		if got := tt.other.compare(loaded); (got > 0) != tt.wins || got == 0 {
			t.Errorf("%s compares with a load as %d; want it to win: %t", name, got, tt.wins)
		}
	}
}
