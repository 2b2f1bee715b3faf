package podnet

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/netstack/wireguard"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// TunnelPaths adapts the transport to the WireGuard device, which knows machines by their names.
type TunnelPaths struct {
	Device  *wireguard.Device
	Cluster netip.Prefix
	Links   *gossip.Paths
	Trust   func() *identity.Snapshot
	Members func() []gossip.Member
	// Ping uses the connection to a machine, and opens it if necessary.
	Ping func(context.Context, crdt.MachineID) (time.Duration, error)
}

// Link implements wireguard.Paths.
func (p *TunnelPaths) Link(machine string) wireguard.Link {
	id, err := p.idOf(machine)
	if err != nil {
		return wireguard.Link{}
	}
	link := p.Links.Link(id)
	if !link.Connected {
		return wireguard.Link{}
	}

	out := wireguard.Link{Connected: true, Carried: !link.Carrier.IsZero()}
	if !p.Cluster.Contains(link.Addr) { // such an address is inside the tunnel
		out.Addr = link.Addr
	}
	return out
}

// Connect implements wireguard.Paths.
func (p *TunnelPaths) Connect(ctx context.Context, machine string) error {
	id, err := p.idToDial(machine)
	if err != nil {
		return err
	}
	_, err = p.Ping(ctx, id)
	return err
}

// Dial implements wireguard.Paths.
func (p *TunnelPaths) Dial(ctx context.Context, machine string) (conn net.Conn, carrier string, err error) {
	id, err := p.idToDial(machine)
	if err != nil {
		return nil, "", err
	}
	conn, err = p.Links.DialTunnel(ctx, id)
	if err != nil {
		return nil, "", err
	}
	return conn, p.NameOf(gossip.CarrierOf(conn)), nil
}

// Blame implements wireguard.Paths.
func (p *TunnelPaths) Blame(conn net.Conn) { p.Links.Blame(conn) }

// Changed tells the device about a machine that has connected, or whose link has changed.
func (p *TunnelPaths) Changed(id crdt.MachineID) {
	if p.Links.Link(id).Connected {
		p.Device.LinkChanged(p.NameOf(id))
	}
}

// Serve passes the connections that other machines open for their tunnels to the device, until ctx ends.
func (p *TunnelPaths) Serve(ctx context.Context) error {
	l := p.Links.TunnelListener()
	defer context.AfterFunc(ctx, func() { l.Close() })()
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}

		key, err := identity.PeerKey(conn.(*tls.Conn).ConnectionState())
		if err != nil {
			conn.Close()
			continue
		}
		p.Device.Accept(p.NameOf(identity.IDOf(key)), conn, p.NameOf(gossip.CarrierOf(conn)))
	}
}

func (p *TunnelPaths) idOf(machine string) (crdt.MachineID, error) {
	m, ok := p.Trust().ByName(machine)
	if !ok {
		return m.ID, fmt.Errorf("machine %s is not a member", machine)
	}
	return m.ID, nil
}

// idToDial is like idOf, but refuses a machine that is silent and not connected. That one is left to the membership, or all machines
// of a large cluster would keep dialling it.
func (p *TunnelPaths) idToDial(machine string) (crdt.MachineID, error) {
	id, err := p.idOf(machine)
	if err != nil || p.Links.Link(id).Connected {
		return id, err
	}
	if !slices.ContainsFunc(p.Members(), func(m gossip.Member) bool { return m.ID == id && m.Alive }) {
		return id, fmt.Errorf("machine %s is silent", machine)
	}
	return id, nil
}

// NameOf returns the name of a machine, or "" if it is unknown or another machine holds that name.
func (p *TunnelPaths) NameOf(id crdt.MachineID) string {
	m, _ := p.Trust().ByID(id)
	if holder, err := p.idOf(m.Name); err != nil || holder != id {
		return ""
	}
	return m.Name
}
