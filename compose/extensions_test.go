package compose

import (
	"slices"
	"testing"
)

func TestAMisspeltExtensionIsReported(t *testing.T) {
	p := converts(t, "a: {image: a, x-sites: a.test, x-sleep: 15m, expose: [80], x-casaos: {}, x-bake: {}}", nil)
	if want := []string{"services.a.x-sites: it is unknown; did you mean x-site?"}; !slices.Equal(p.Omitted, want) {
		t.Errorf("left out: %q, want %q", p.Omitted, want)
	}
}
