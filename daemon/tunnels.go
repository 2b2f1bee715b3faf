package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/host"
	"starling.dev/starling/netstack/wireguard"
)

// buildTunnels creates the machine's WireGuard device. It is off until the machine's lifecycle turns it on.
func (d *Daemon) buildTunnels(context.Context) error {
	if w := d.cfg.WireGuard; w != nil && !reflect.DeepEqual(w, d.home.facts.WireGuard) {
		d.home.facts.WireGuard = w
		if err := d.home.save(); err != nil {
			return err
		}
	}
	private, err := d.home.tunnelKey()
	if err != nil {
		return err
	}
	d.tunnels, err = wireguard.New(wireguard.Config{
		Private: private, Underlay: d.network.Underlay, Paths: tunnelPaths{&d.mesh}, Log: d.cfg.Logger.With("part", "wireguard"),
	})
	return err
}

// tunnelKey reads the device's private key, or creates one.
func (h *home) tunnelKey() (key wireguard.Key, err error) {
	raw, err := h.store.Get(keyTunnels)
	if err != nil {
		return key, err
	}
	if len(raw) == len(key) {
		return wireguard.Key(raw), nil
	}
	if key, err = wireguard.NewKey(); err != nil {
		return key, err
	}
	return key, h.store.Commit(crdt.Commit{Local: []crdt.LocalWrite{{Key: keyTunnels, Value: key[:]}}})
}

// tunnels adapts the device to the machine's lifecycle.
type tunnels struct {
	device *wireguard.Device
	told   *bool  // the stored setting, for a machine whose spec has none
	lan    bool   // pods have addresses of the LAN, which tunnels don't carry
	proof  string // that this machine has the device's key
}

// Ensure implements host.Tunnels.
func (t tunnels) Ensure(_ context.Context, on *bool) (end host.TunnelEnd, err error) {
	mode := wireguard.Off
	switch on = cmp.Or(on, t.told); {
	case on == nil && !t.lan:
		mode = wireguard.Auto
	case on != nil && *on:
		mode = wireguard.On
	}
	if mode == wireguard.On && t.lan {
		return end, errors.New("the cluster's pods have LAN addresses, which WireGuard tunnels don't carry; disable it with `peer machine wireguard NAME off`")
	}
	facts, err := t.device.Ensure(mode)
	if err != nil || facts == (wireguard.Facts{}) {
		return end, err
	}
	return host.TunnelEnd{Key: facts.Public.String(), Port: facts.Port, Device: facts.Kind, MTU: facts.MTU, Proof: t.proof}, nil
}

// Routes makes the machines that are reached by tunnels peers of the device, and adds routes to all machines.
// It ignores what a machine can't truthfully say, so that no machine breaks the routes to others.
func (n podNetwork) Routes(ctx context.Context, plan host.RoutePlan) error {
	plan, err := n.claims.check(ctx, plan)
	if err != nil {
		return err
	}
	var peers []wireguard.Peer
	for _, t := range plan.Tunnels {
		key, err := wireguard.ParseKey(t.Key)
		if err != nil {
			n.log.Warn("there is no tunnel to a machine: its WireGuard key is invalid", "machine", t.Machine, "error", err)
			continue
		}
		peers = append(peers, wireguard.Peer{
			Machine: t.Machine, Public: key, Endpoint: netip.AddrPortFrom(t.Address, t.Port), Prefixes: t.Prefixes,
		})
	}
	return errors.Join(n.tunnels.SetPeers(peers), n.Network.Routes(ctx, plan))
}

// Tunnels returns the state of the machine's tunnels.
func (n serverNetwork) Tunnels(ctx context.Context) (*apiv1.TunnelsResponse, error) {
	list, err := n.d.tunnels.Probe(ctx)
	if err != nil {
		return nil, err
	}
	out := &apiv1.TunnelsResponse{}
	if facts, on := n.d.tunnels.Facts(); on {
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

// tunnelState describes the device and its tunnels, one line each.
func (n serverNetwork) tunnelState(ctx context.Context) (string, error) {
	facts, on := n.d.tunnels.Facts()
	if !on {
		return "", nil
	}
	list, err := n.d.tunnels.Probe(ctx)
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
