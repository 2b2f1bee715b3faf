package linux_test

import (
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

func TestConfigIsChecked(t *testing.T) {
	cluster := netstack.ClusterPrefix([]byte("cluster"))
	own := netstack.MachinePrefix(cluster, []byte("machine"))
	log := discard()
	for want, cfg := range map[string]linux.Config{
		"no logger":      {Cluster: cluster, Own: own, Scope: "s"},
		"cluster prefix": {Cluster: own, Own: own, Scope: "s", Log: log},
		"machine prefix": {Cluster: cluster, Own: netip.MustParsePrefix("fd00::/96"), Scope: "s", Log: log},
		"scope":          {Cluster: cluster, Own: own, Scope: "a.b", Log: log},
	} {
		if _, err := linux.New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
