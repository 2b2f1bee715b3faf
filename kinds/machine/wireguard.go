package machine

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack"
)

// fieldKeyProof has the proof that the machine holds the private half of its WireGuard key. A member's false one is dropped.
const fieldKeyProof = "status.loops.wireguard.proof"

// derivedEncrypts is true unless the machine has the exemption [exemption.PlainLinks].
const derivedEncrypts = "encrypts"

// deriveEncrypts adds no field for a machine with an older peer, whose results would then never match the step's reads.
func deriveEncrypts(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	isBehind := level.Lacks(o.Select("status.version", level.Field), level.Privacy)
	if isBehind || exemption.Covers(c, exemption.PlainLinks, exemption.Use{Object: o.Key}) {
		return nil
	}
	return api.Fields{derivedEncrypts: "true"}
}

// wireGuard maintains the machine's WireGuard device. A machine is ready once it has the device;
// the state of its tunnels does not matter. The routes step sets the device's peers.
func wireGuard() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopWireGuard,
		Claims: []string{"wireguard:starling"},
		Steps: []lifecycle.Step{{
			Name:    "wireguard",
			Where:   lifecycle.OnMachine,
			Reads:   []string{"spec.wireguard", derivedEncrypts},
			Outputs: []string{"status.wireguard", fieldKeyProof},
			Timeout: 30 * time.Second,
			Retry:   lifecycle.Retry{Base: time.Second, Max: 15 * time.Second},
			Do:      host.Do(tunnelEnd),
		}},
	}
}

func tunnelEnd(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	var on *bool
	if in.Fields.Has("spec.wireguard") {
		said := in.Fields.Bool("spec.wireguard")
		on = &said
	}
	exempt := !in.Fields.Bool(derivedEncrypts) && !in.Previous.Has("status.wireguard.key") // a device never falls back
	end, err := h.Tunnels().Ensure(ctx, on, exempt)
	if err != nil {
		return nil, fmt.Errorf("set up WireGuard on %s: %w", in.Machine, err)
	}
	if end.Key == "" {
		return lifecycle.Outputs{}, nil
	}
	out := lifecycle.Outputs{
		"status.wireguard.key":    api.Str(end.Key),
		"status.wireguard.port":   api.Int(end.Port),
		"status.wireguard.device": api.Str(end.Device),
		"status.wireguard.mtu":    api.Int(end.MTU),
	}
	if end.Proof != "" {
		out[fieldKeyProof] = api.Str(end.Proof)
	}
	return out, nil
}

// OwnsKey reports whether a machine's WireGuard key is known to be its own: it is a manager, or has proved that.
func OwnsKey(machine *lifecycle.Object) bool {
	r := machine.Results["wireguard"]
	return !r.Untrusted || r.Outputs.Has(fieldKeyProof)
}

// tunnelMark is the prefix of a machine's tunnel end, its key and port, in "cluster.routes.NAME".
const tunnelMark = "wireguard:"

// TunnelOf returns a machine's tunnel end for the other machines, or "" if it has none.
func TunnelOf(machine *lifecycle.Object) string {
	status := machine.Select("status.wireguard.key", "status.wireguard.port")
	key := status.String("status.wireguard.key")
	if key == "" {
		return ""
	}
	return fmt.Sprintf("%s%s:%d", tunnelMark, key, status.Int("status.wireguard.port"))
}

func parseEnd(s string) (end netstack.TunnelEnd, err error) {
	key, port, _ := strings.Cut(s, ":")
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || key == "" {
		return end, fmt.Errorf("%q is not a key and a port", s)
	}
	return netstack.TunnelEnd{Key: key, Port: uint16(n)}, nil
}
