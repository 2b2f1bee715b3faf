package machine

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"maps"
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestAMemberReportsNothingThatHarmsOthers(t *testing.T) {
	const own = "fd00:1:2:3:4:5::/96"
	for _, routed := range []bool{true, false} {
		out := api.Fields{
			"status.prefix": api.Str("fd99::/96"), "status.address": api.Str("fd00:1:2:9::7"), alias.FieldOverlaps: api.List("172.16.0.0/16"),
			"status.wireguard.key": api.Str("short"), "status.wireguard.port": "1", "status.os": api.Str("Debian"),
			maintenance.FieldFoundPublic: api.List("203.0.113.9"),
		}
		vet(lifecycle.Report{Outputs: out, Prefix: netip.MustParsePrefix(own), Routed: routed})
		if want := (api.Fields{"status.prefix": api.Str(own), "status.os": api.Str("Debian")}); !maps.Equal(out, want) {
			t.Errorf("routed: %v; got %v, want %v", routed, out, want)
		}
	}
}

func TestOnlyTheOwnerOfAWireGuardKeyGetsItsTunnel(t *testing.T) {
	key, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	prefixOf := func(name string) netip.Prefix { return netip.MustParsePrefix("fd00::" + name + ":0:0/96") }

	for _, owner := range []string{"a", "b"} {
		c := kindtest.NewCluster()
		for _, m := range c.All { // both are members, and report all that the owner does
			out := api.Fields{
				"status.wireguard.key": api.Str(base64.StdEncoding.EncodeToString(key.PublicKey().Bytes())), "status.wireguard.port": "51820",
				fieldKeyProof: api.Str(ProveKey([32]byte(key.Bytes()), prefixOf(owner))),
			}
			vet(lifecycle.Report{Step: "wireguard", Outputs: out, Prefix: prefixOf(m.Key.Name), Routed: true})
			m.Results["wireguard"] = lifecycle.Result{Outputs: out, Phase: lifecycle.PhaseDone, Executor: m.Key.Name, Untrusted: true}
		}

		if routes := RoutesOf(c, nil); len(routes) != 1 || !strings.Contains(routes[owner], tunnelMark) {
			t.Errorf("%s owns the key, and the routes are %v", owner, routes)
		}
	}
}
