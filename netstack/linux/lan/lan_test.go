package lan_test

import (
	"testing"

	"starling.dev/starling/netstack/linux/lan"
)

func TestConfigIsChecked(t *testing.T) {
	for _, cfg := range []lan.Config{{}, {Name: "a/b"}, {Name: "a", Nodes: -1}, {Name: "a", Nodes: lan.MaxNodes + 1}} {
		if _, err := lan.New(cfg); err == nil {
			t.Errorf("%+v is taken", cfg)
		}
	}
}
