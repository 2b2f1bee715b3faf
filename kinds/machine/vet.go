package machine

import (
	"encoding/base64"
	"maps"
	"net/netip"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// wireGuardKeySize is the size of a public key, in bytes.
const wireGuardKeySize = 32

// firstLevelWithMembers is the lowest feature level that a machine with the rank member can have.
const firstLevelWithMembers = 5

// vet implements [lifecycle.Kind.Vet]. It drops what would harm other machines if it were a lie.
func vet(r lifecycle.Report) bool {
	out := r.Outputs
	if r.Routed {
		delete(out, "status.lan")
		delete(out, "status.delegated")
	}
	if out.Has("status.prefix") {
		out["status.prefix"] = api.Str(r.Prefix.String())
	}
	delete(out, alias.FieldOverlaps)          // it would choose the aliases of all machines
	delete(out, maintenance.FieldFoundPublic) // it would send the visitors of sites anywhere
	delete(out, maintenance.FieldSeenAddress) // so would this, once the member is a manager

	// Limits on outgoing traffic treat the addresses of machines as outside.
	a, err := netip.ParseAddr(out.String("status.address"))
	if err != nil || netip.PrefixFrom(r.Prefix.Addr(), netstack.ClusterBits).Contains(a.WithZone("")) {
		delete(out, "status.address")
	}

	if r.Step == "inventory" { // no older program can be a member, and the oldest machine decides which fields people may use
		out[level.Field], out[digests.FieldSupported] = api.Int(max(out.Int(level.Field), firstLevelWithMembers)), "true"
	}

	key, err := base64.StdEncoding.Strict().DecodeString(out.String("status.wireguard.key"))
	if err != nil || len(key) != wireGuardKeySize || base64.StdEncoding.EncodeToString(key) != out.String("status.wireguard.key") {
		maps.DeleteFunc(out, func(path, _ string) bool { return api.Below(path, "status.wireguard") })
	}
	if !isKeyProof(out.String(fieldKeyProof), key, r.Prefix) {
		delete(out, fieldKeyProof)
	}
	return true
}
