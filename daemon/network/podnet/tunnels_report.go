package podnet

import (
	"context"
	"fmt"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/netstack/wireguard"
)

// TunnelReporter describes the tunnels of a device.
type TunnelReporter struct{ Device *wireguard.Device }

// Tunnels returns the state of the machine's tunnels.
func (r TunnelReporter) Tunnels(ctx context.Context) (*apiv1.TunnelsResponse, error) {
	list, err := r.Device.Probe(ctx)
	if err != nil {
		return nil, err
	}
	out := &apiv1.TunnelsResponse{}
	if facts, on := r.Device.Facts(); on {
		out.Port, out.Device = uint32(facts.Port), facts.Kind
	}
	now := time.Now()
	for _, t := range list {
		tunnel := &apiv1.Tunnel{
			Machine: t.Machine, Forwarded: t.Forwarded, Carrier: t.Carrier, Works: t.Works(now), Heard: t.Heard(now),
			HeardMsAgo: msAgo(t.Last, now), HandshakeMsAgo: msAgo(t.Handshake, now), Sent: t.Sent, Received: t.Received,
		}
		if !t.Forwarded {
			tunnel.Endpoint = t.Seen.String()
		}
		out.Tunnels = append(out.Tunnels, tunnel)
	}
	return out, nil
}

func msAgo(t, now time.Time) int64 {
	if t.IsZero() {
		return -1
	}
	return now.Sub(t).Milliseconds()
}

// State describes the device and its tunnels, one line each.
func (r TunnelReporter) State(ctx context.Context) (string, error) {
	facts, on := r.Device.Facts()
	if !on {
		return "", nil
	}
	list, err := r.Device.Probe(ctx)
	var b strings.Builder
	fmt.Fprintf(&b, "wireguard (%s) port %d mtu %d key %s\n", facts.Kind, facts.Port, facts.MTU, facts.Public)
	now := time.Now()
	for _, t := range list {
		word := "works"
		if !t.Works(now) {
			word = "fails"
		}
		fmt.Fprintf(&b, "  tunnel to %s %s %s, heard %s, handshake %s, sent %d received %d\n",
			t.Machine, wayOf(t), word, ago(t.Last, now), ago(t.Handshake, now), t.Sent, t.Received)
	}
	return b.String(), err
}

// wayOf says where a tunnel's packets go.
func wayOf(t wireguard.Tunnel) string {
	switch {
	case t.Carrier != "":
		return "carried by " + t.Carrier
	case t.Forwarded:
		return "over TCP"
	}
	return "at " + t.Seen.String()
}

func ago(t, now time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return now.Sub(t).Round(time.Second).String() + " ago"
}
