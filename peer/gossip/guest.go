package gossip

import (
	"errors"
	"net"
	"sync/atomic"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/netutil"
)

// The limits for connections whose peer is not authenticated yet. Together these
// connections take a few megabytes. Honest peers authenticate within milliseconds, so
// silent connections don't keep them out.
const (
	maxGuests     = 128
	maxGuestBytes = 16 << 10 // per connection; a handshake and a join request take 4 KiB
)

// guest is a connection whose peer is not authenticated yet.
type guest struct {
	net.Conn
	place *netutil.Guest
	known atomic.Bool
	read  int
	via   crdt.MachineID // see [rawConn]
}

func (t *Transport) newGuest(c net.Conn, via crdt.MachineID) *guest {
	return &guest{Conn: c, via: via, place: t.lobby.Enter(addrOf(c.RemoteAddr()), func() { c.Close() })}
}

// leave lifts the limits from the connection.
func (g *guest) leave() {
	g.known.Store(true)
	g.place.Leave()
}

// Read reads from the connection. It fails once a guest has sent more than maxGuestBytes.
func (g *guest) Read(b []byte) (int, error) {
	n, err := g.Conn.Read(b)
	if g.known.Load() {
		return n, err
	}
	if g.read += n; g.read > maxGuestBytes {
		return 0, errors.New("a peer that isn't known yet sent too much")
	}
	return n, err
}
