package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/identity"
	"starling.dev/starling/netstack/wireguard"
)

// tunnelPaths adapts the transport to the WireGuard device, which knows machines by their names.
type tunnelPaths struct{ mesh *mesh }

// Link implements wireguard.Paths.
func (p tunnelPaths) Link(machine string) wireguard.Link {
	id, err := p.idOf(machine)
	if err != nil {
		return wireguard.Link{}
	}
	link := gossip.PathsOf(p.mesh.transport).Link(id)
	if !link.Connected {
		return wireguard.Link{}
	}

	out := wireguard.Link{Connected: true, Carried: !link.Carrier.IsZero()}
	if !p.mesh.cluster.Contains(link.Addr) { // such an address is inside the tunnel
		out.Addr = link.Addr
	}
	return out
}

// Connect implements wireguard.Paths.
func (p tunnelPaths) Connect(ctx context.Context, machine string) error {
	id, err := p.idToDial(machine)
	if err != nil {
		return err
	}
	_, err = p.mesh.transport.Ping(ctx, id)
	return err
}

// Dial implements wireguard.Paths.
func (p tunnelPaths) Dial(ctx context.Context, machine string) (conn net.Conn, carrier string, err error) {
	id, err := p.idToDial(machine)
	if err != nil {
		return nil, "", err
	}
	conn, err = gossip.PathsOf(p.mesh.transport).DialTunnel(ctx, id)
	if err != nil {
		return nil, "", err
	}
	return conn, p.nameOf(gossip.CarrierOf(conn)), nil
}

// Blame implements wireguard.Paths.
func (p tunnelPaths) Blame(conn net.Conn) { gossip.PathsOf(p.mesh.transport).Blame(conn) }

// changed tells the device about a machine that has connected, or whose link has changed.
func (p tunnelPaths) changed(id crdt.MachineID) {
	if gossip.PathsOf(p.mesh.transport).Link(id).Connected {
		p.mesh.tunnels.LinkChanged(p.nameOf(id))
	}
}

// serve passes the connections that other machines open for their tunnels to the device, until ctx ends.
func (p tunnelPaths) serve(ctx context.Context) error {
	l := gossip.PathsOf(p.mesh.transport).TunnelListener()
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
		p.mesh.tunnels.Accept(p.nameOf(identity.IDOf(key)), conn, p.nameOf(gossip.CarrierOf(conn)))
	}
}

func (p tunnelPaths) idOf(machine string) (crdt.MachineID, error) {
	m, ok := p.mesh.verifier.Snapshot().ByName(machine)
	if !ok {
		return m.ID, fmt.Errorf("machine %s is not a member", machine)
	}
	return m.ID, nil
}

// idToDial is like idOf, but refuses a machine that is silent and not connected. That one is left to the membership, or all machines
// of a large cluster would keep dialling it.
func (p tunnelPaths) idToDial(machine string) (crdt.MachineID, error) {
	id, err := p.idOf(machine)
	if err != nil || gossip.PathsOf(p.mesh.transport).Link(id).Connected {
		return id, err
	}
	if !slices.ContainsFunc(p.mesh.membership.Members(), func(m gossip.Member) bool { return m.ID == id && m.Alive }) {
		return id, fmt.Errorf("machine %s is silent", machine)
	}
	return id, nil
}

// nameOf returns the name of a machine, or "" if it is unknown or another machine holds that name.
func (p tunnelPaths) nameOf(id crdt.MachineID) string {
	m, _ := p.mesh.verifier.Snapshot().ByID(id)
	if holder, err := p.idOf(m.Name); err != nil || holder != id {
		return ""
	}
	return m.Name
}
