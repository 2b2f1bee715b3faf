package join

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// joinThrough asks the machine that has made a referral to pass the newcomer on, since the sponsor may be behind a NAT. If that
// machine can't, it returns the referral.
func joinThrough(ctx context.Context, cfg Config, conf *tls.Config, addr string, referral error) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()

	asking := conf.Clone()
	asking.ServerName = gossip.SponsorName
	first, err := dialJoin(ctx, asking, addr)
	if err != nil {
		return Result{}, referral
	}
	socket, err := gossip.AwaitSponsor(ctx, first)
	if err != nil {
		return Result{}, referral
	}

	secure := tls.Client(socket, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		socket.Close()
		return Result{}, referral
	}

	result, err := joinOver(ctx, cfg, secure, first, addr)
	if err != nil && identity.CodeOf(err) == "" {
		return Result{}, errors.Join(referral, err)
	}
	markFound(result.Known, first)
	return result, err
}

// awaitCall listens until the sponsor calls. Anyone may connect, but only a machine of the token's cluster can complete the
// exchange. undialed says why no machine could be dialed.
func awaitCall(ctx context.Context, cfg Config, conf *tls.Config, undialed error) (Result, error) {
	address := fmt.Sprintf(":%d", cfg.Listen.Port())
	if cfg.Listen.Addr().IsValid() {
		address = cfg.Listen.String()
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return Result{}, fmt.Errorf("wait for the cluster's call: %w; is another peer running on this machine?", err)
	}
	defer listener.Close()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(cfg.Wait, func() { listener.Close() }).Stop()
	defer context.AfterFunc(ctx, func() { listener.Close() })()
	outcomes := make(chan outcome)
	go answerCalls(ctx, cfg, conf, listener, outcomes)

	var refusal error // the last of a machine of some cluster
	for o := range outcomes {
		if o.err == nil || !elsewhere(o.err) {
			return o.result, o.err
		}
		if identity.CodeOf(o.err) != "" {
			refusal = o.err
		}
	}

	switch {
	case ctx.Err() != nil:
		return Result{}, ctx.Err()
	case refusal != nil:
		return Result{}, errors.Join(undialed, refusal)
	}
	const format = "%w\nthe cluster did not call within %s either; check the address given to `peer invite --call`, " +
		"that the token is neither used nor expired, and that no firewall blocks TCP to port %d of this machine"
	return Result{}, fmt.Errorf(format, undialed, cfg.Wait, cfg.Listen.Port())
}

// outcome is the result of one call.
type outcome struct {
	result Result
	err    error
}

// maxCalls bounds the calls that are answered at a time. Beyond it, the source that has the most loses one.
const maxCalls = 16

// answerCalls answers calls until the listener is closed. It closes outcomes when they have all ended.
func answerCalls(ctx context.Context, cfg Config, conf *tls.Config, listener net.Listener, outcomes chan<- outcome) {
	defer close(outcomes)
	var calls sync.WaitGroup
	defer calls.Wait()

	places := netutil.NewLobby(maxCalls)
	for {
		socket, err := listener.Accept()
		if err != nil {
			return
		}

		place := places.Enter(socket.RemoteAddr().(*net.TCPAddr).AddrPort().Addr(), func() { socket.Close() })
		calls.Go(func() {
			defer place.Leave()
			result, err := answerCall(ctx, cfg, conf, socket)
			select {
			case outcomes <- outcome{result, err}:
			case <-ctx.Done():
			}
		})
	}
}

func answerCall(ctx context.Context, cfg Config, conf *tls.Config, socket net.Conn) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()

	secure := tls.Client(socket, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		socket.Close()
		return Result{}, err
	}
	return joinOver(ctx, cfg, secure, secure, socket.RemoteAddr().String())
}

// withSeen adds to a machine's row the address at which the newcomer has found it. Behind a cloud's NAT, the machine itself may
// know only its private one.
func withSeen(rows []gossip.Known, with *tls.Conn) []gossip.Known {
	key, err := identity.PeerKey(with.ConnectionState())
	at, invalid := netip.ParseAddrPort(with.RemoteAddr().String())
	if err != nil || invalid != nil {
		return rows
	}

	id, found := identity.IDOf(key), at.Addr().Unmap().WithZone("")
	i := slices.IndexFunc(rows, func(row gossip.Known) bool { return row.ID == id })
	if i < 0 { // the reply lists only some machines of a large cluster
		return append(rows, gossip.Known{ID: id, Addr: netip.AddrPortFrom(found, gossip.DefaultGossipPort), StreamPort: at.Port()})
	}
	if rows[i].Addr.Addr() != found {
		rows[i].Seen = found
	}
	return rows
}

// markFound adds to a machine's row the address and port that the newcomer has dialed. A router may map them to the advertised ones.
func markFound(rows []gossip.Known, dialed *tls.Conn) {
	key, err := identity.PeerKey(dialed.ConnectionState())
	if err != nil {
		return
	}

	for i := range rows {
		if rows[i].ID == identity.IDOf(key) {
			rows[i].Found = remoteAddr(dialed)
		}
	}
}
