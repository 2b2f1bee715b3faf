package wireguard

import (
	"context"
	"net"
	"net/netip"
)

// Paths tells a device how this machine's connections reach the other machines, and opens connections for its packets.
// Its methods are called concurrently.
type Paths interface {
	// Link returns how a machine is reached. It must not block.
	Link(machine string) Link
	// Connect returns nil once the machine is connected, so that its Link is known.
	Connect(ctx context.Context, machine string) error
	// Dial opens a connection that the machine passes to its [Device.Accept]. carrier names the machine that carries it, if any.
	Dial(ctx context.Context, machine string) (conn net.Conn, carrier string, err error)
	// Blame reports a connection from Dial or Accept that has stopped passing packets, so that the next one avoids its carrier.
	Blame(conn net.Conn)
}

// Link is the way by which connections reach a machine. It is zero while the machine is not connected.
type Link struct {
	Connected bool
	// Addr is where the machine has answered a direct dial. It is invalid if it has not.
	Addr netip.Addr
	// Carried says that neither machine can dial the other.
	Carried bool
}

// LinkChanged makes the device check its tunnel to a machine. Call it when the machine has connected, or its [Link] may have changed.
// It does not block.
func (d *Device) LinkChanged(machine string) { d.steering.check(machine) }

// Accept takes a connection that a machine has opened with [Paths.Dial], and closes it when it is no longer needed. It replaces
// the machine's earlier connection. A machine that is no peer of the device is refused.
func (d *Device) Accept(machine string, conn net.Conn, carrier string) {
	if err := d.steering.accept(machine, conn, carrier); err != nil {
		d.cfg.Log.Debug("refuse a connection for a tunnel", "machine", machine, "error", err)
		conn.Close()
	}
}
