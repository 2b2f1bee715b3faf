package features_test

import (
	"testing"

	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/features"
)

func TestOlderPeersKnowNoHostnameLabel(t *testing.T) {
	const hostname = `spec.require."node.hostname"`
	for _, tt := range []struct {
		kind, path string
		want       int
	}{
		{"Pod", hostname, features.Docker},
		{"Deployment", hostname, features.Docker},
		{"Job", hostname, features.Docker},
		{"Pool", hostname, 0},
		{"Pod", "spec.require.zone", 0},
		{"Pod", "spec.apart", features.Docker},
	} {
		if got := features.Since(kinds.Catalog(), tt.kind, tt.path); got != tt.want {
			t.Errorf("%s of a %s needs level %d, want %d", tt.path, tt.kind, got, tt.want)
		}
	}
}
