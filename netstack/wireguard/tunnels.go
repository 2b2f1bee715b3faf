package wireguard

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv6"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack"
)

// hearing is the last sign of a peer.
type hearing struct {
	received, sent uint64 // the device's counters at that time
	at             time.Time
}

// sample is a reading of all tunnels.
type sample struct {
	tunnels []Tunnel // sorted by machine; never changed
	at      time.Time
}

// Tunnels returns the state of each tunnel, sorted by machine. It returns nil while the device is
// off.
func (d *Device) Tunnels() (list []Tunnel, err error) {
	d.mu.Lock()
	err = d.readLocked()
	list = slices.Clone(d.sample.tunnels)
	d.mu.Unlock()
	if err != nil {
		return nil, err
	}

	for i, t := range list {
		if f := d.steering.forwarderOf(t.Machine); f != nil && t.Forwarded {
			list[i].Carrier = f.Carrier()
		}
	}
	return list, nil
}

// Probe is like Tunnels, but first asks for an answer through each tunnel that has a session and has been silent. It waits for at most
// a second. An idle tunnel can be silent at one end, because each keepalive that a device receives postpones its own.
func (d *Device) Probe(ctx context.Context) ([]Tunnel, error) {
	for range time.Second / polling {
		asked := false
		for _, t := range d.recentTunnels() {
			if now := d.now(); t.hasSession(now) && !t.Heard(now) {
				d.echo(t.Peer)
				asked = true
			}
		}
		if !asked || !syncs.After(ctx, polling) {
			break
		}
	}
	return d.Tunnels()
}

// recentTunnels is like Tunnels, but lets the watches share a reading, since the device can only report all peers at once.
// It returns an older reading if the device can't be read.
func (d *Device) recentTunnels() []Tunnel {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.now().Sub(d.sample.at) > polling/2 {
		_ = d.readLocked() // Run logs it
	}
	return d.sample.tunnels
}

// readLocked takes a new sample.
func (d *Device) readLocked() error {
	if d.backend == nil {
		d.sample = sample{}
		return nil
	}
	var have []state
	err := d.within(func() (err error) {
		have, err = d.backend.peers()
		return err
	})
	if err != nil {
		return fmt.Errorf("read WireGuard's peers: %w", err)
	}

	now := d.now()
	var list []Tunnel
	for _, s := range have {
		p, ok := d.wanted[s.Public]
		if !ok {
			continue
		}
		h := d.heard[s.Public]
		if s.Received != h.received {
			h = hearing{s.Received, s.Sent, now}
			if s.Received == 0 { // the device was recreated
				h.at = time.Time{}
			}
			d.heard[s.Public] = h
		}
		list = append(list, Tunnel{
			Peer: p, Seen: s.Endpoint, Handshake: s.Handshake, Last: h.at, Sent: s.Sent, Received: s.Received,
			Forwarded: isForwarder(s.Endpoint, p), stalled: s.Sent >= h.sent+stallBytes && now.Sub(h.at) >= stallTime,
		})
	}
	slices.SortFunc(list, func(a, b Tunnel) int { return cmp.Compare(a.Machine, b.Machine) })
	d.sample = sample{list, now}
	return nil
}

// findTunnel returns the tunnel to a machine from a sorted list.
func findTunnel(list []Tunnel, machine string) (t Tunnel, ok bool) {
	i, ok := slices.BinarySearchFunc(list, machine, func(t Tunnel, machine string) int { return cmp.Compare(t.Machine, machine) })
	if ok {
		t = list[i]
	}
	return t, ok
}

// peer returns the wanted peer for a machine.
func (d *Device) peer(machine string) (p Peer, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.peerLocked(machine)
}

func (d *Device) peerLocked(machine string) (Peer, bool) {
	for _, p := range d.wanted {
		if p.Machine == machine {
			return p, true
		}
	}
	return Peer{}, false
}

// goesFirst is true at exactly one end of a tunnel.
func (d *Device) goesFirst(p Peer) bool {
	own := d.cfg.Private.PublicKey()
	return bytes.Compare(own[:], p.Public[:]) < 0
}

// point sets the endpoint of the peer for a machine, if there is one. With renew, it removes the peer and adds it again, which is the
// only way to make a device begin a handshake at once.
func (d *Device) point(machine string, endpoint netip.AddrPort, renew bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	p, ok := d.peerLocked(machine)
	if !ok || d.backend == nil {
		return nil
	}

	var changes []change
	if renew {
		changes = append(changes, change{Public: p.Public, Remove: true})
		d.heard[p.Public] = hearing{at: d.heard[p.Public].at} // the counters begin again
	}
	changes = append(changes, change{Public: p.Public, Endpoint: endpoint, Prefixes: p.Prefixes})

	d.sample = sample{}
	return d.within(func() error {
		if err := d.backend.configure(d.cfg.Private, 0, changes); err != nil {
			return err
		}
		return d.fitLink()
	})
}

// echo sends an echo request through a tunnel, to the machine's own address. The answer shows in the tunnel's counters.
func (d *Device) echo(p Peer) {
	i := slices.IndexFunc(p.Prefixes, func(prefix netip.Prefix) bool { return prefix.Bits() == netstack.MachineBits })
	if i < 0 {
		return
	}

	to := &net.IPAddr{IP: netstack.MachineAddress(p.Prefixes[i]).AsSlice()}
	err := d.within(func() error {
		request, err := (&icmp.Message{Type: ipv6.ICMPTypeEchoRequest, Body: &icmp.Echo{}}).Marshal(nil)
		if err != nil {
			return err
		}
		conn, err := icmp.ListenPacket("ip6:ipv6-icmp", "::")
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = conn.WriteTo(request, to)
		return err
	})
	if err != nil {
		d.cfg.Log.Debug("send an echo request through a tunnel", "machine", p.Machine, "error", err)
	}
}
