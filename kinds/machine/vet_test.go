package machine

import (
	"maps"
	"net/netip"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/lifecycle"
)

func TestAMemberReportsNothingThatHarmsOthers(t *testing.T) {
	const own = "fd00:1:2:3:4:5::/96"
	for _, routed := range []bool{true, false} {
		out := api.Fields{
			"status.prefix": api.Str("fd99::/96"), "status.address": api.Str("fd00:1:2:9::7"), alias.FieldOverlaps: api.List("172.16.0.0/16"),
			"status.wireguard.key": api.Str("short"), "status.wireguard.port": "1", "status.os": api.Str("Debian"),
		}
		vet(lifecycle.Report{Outputs: out, Prefix: netip.MustParsePrefix(own), Routed: routed})
		if want := (api.Fields{"status.prefix": api.Str(own), "status.os": api.Str("Debian")}); !maps.Equal(out, want) {
			t.Errorf("routed: %v; got %v, want %v", routed, out, want)
		}
	}
}
