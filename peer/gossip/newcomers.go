package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// Only its sponsor can admit a newcomer, and the sponsor may be behind a NAT. So a machine that has referred a newcomer passes its
// next connection on, like a carrier. Where the newcomer can dial no machine at all, the sponsor calls it.

// SponsorName is the server name with which a newcomer asks to be passed on. The answer is one byte, as for a passageRequest.
const SponsorName = "sponsor.starling.invalid"

// maxReferrals bounds the referrals that are remembered. Each is valid for joinTime.
const maxReferrals = 64

// newcomers passes newcomers on to their sponsors.
type newcomers struct {
	t *Transport

	mu       sync.Mutex
	referred map[crdt.MachineID]referral // by newcomer
}

type referral struct {
	sponsor crdt.MachineID
	token   ed25519.PublicKey
	at      time.Time
}

// Refer lets a newcomer's next connection pass to its sponsor. Call it only once the newcomer has proved that it holds an unspent
// token. It replaces an earlier referral for that token.
func (p *Paths) Refer(r identity.Redemption, sponsor crdt.MachineID) {
	n := &p.newcomers
	n.mu.Lock()
	defer n.mu.Unlock()

	maps.DeleteFunc(n.referred, func(_ crdt.MachineID, old referral) bool {
		return time.Since(old.at) > joinTime || old.token.Equal(r.Request.TokenKey)
	})
	if len(n.referred) < maxReferrals {
		n.referred[identity.IDOf(r.PeerKey)] = referral{sponsor, r.Request.TokenKey, time.Now()}
	}
}

// take returns the sponsor of a newcomer, once.
func (n *newcomers) take(newcomer crdt.MachineID) (sponsor crdt.MachineID, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()

	r, ok := n.referred[newcomer]
	delete(n.referred, newcomer)
	return r.sponsor, ok && time.Since(r.at) <= joinTime
}

// passOn splices a newcomer's socket with one to its sponsor. The newcomer stays a guest on both machines.
func (n *newcomers) passOn(ctx context.Context, secure *tls.Conn) {
	id, _ := machineOf(secure)
	sponsor, referred := n.take(id)
	if !referred || !viaOf(secure).IsZero() {
		secure.Close()
		return
	}

	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	n.t.paths.passages.join(ctx, secure, netip.Addr{}, &dial{t: n.t, id: sponsor})
}

// AwaitSponsor returns the socket of a connection that was made with [SponsorName], once the sponsor awaits a handshake on it.
func AwaitSponsor(ctx context.Context, secure *tls.Conn) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { secure.NetConn().Close() })
	err := awaitGrant(secure)
	if !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		secure.Close()
		return nil, err
	}
	return secure.NetConn(), nil
}

// CallNewcomer dials an address (host:port) at which a newcomer waits, and serves it as if it had dialed. It returns the
// newcomer's row for [Introduce]. The caller checks whether it was admitted.
func (p *Paths) CallNewcomer(ctx context.Context, address string) (Known, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	socket, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return Known{}, err
	}

	g := p.t.newGuest(socket, crdt.MachineID{})
	defer g.leave()
	secure, err := p.t.shake(ctx, g, crdt.MachineID{})
	if err != nil {
		return Known{}, fmt.Errorf("no newcomer waits at %s: %w", address, err)
	}
	if secure.ConnectionState().NegotiatedProtocol != identity.ALPNJoin {
		secure.Close()
		return Known{}, errors.New("no newcomer waits at " + address)
	}
	p.t.receive(ctx, secure)

	id, _ := machineOf(secure)
	at := plainAddress(socket.RemoteAddr().(*net.TCPAddr).AddrPort())
	return Known{ID: id, Addr: netip.AddrPortFrom(at.Addr(), DefaultGossipPort), StreamPort: at.Port(), Found: at}, nil
}

// Introduce adds a row to the peer table. If the machine has one, only Found is taken. Membership then keeps dialing the machine
// until it answers.
func Introduce(m *Membership, row Known) {
	t := m.table
	t.mu.Lock()
	defer t.mu.Unlock()

	if row.ID == t.self {
		return
	}
	if row.Found.IsValid() {
		t.found[row.ID] = row.Found
	}
	if before, known := t.known[row.ID]; known {
		row = before
	}
	t.putLocked(row)
}
