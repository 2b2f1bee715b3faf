package join

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"starling.dev/starling/gossip"
	"starling.dev/starling/identity"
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

	waiting, cancel := context.WithTimeout(ctx, cfg.Wait)
	defer cancel()
	defer context.AfterFunc(waiting, func() { listener.Close() })()

	for {
		socket, err := listener.Accept()
		if ctx.Err() != nil {
			return Result{}, ctx.Err()
		}
		if err != nil {
			const format = "%w\nthe cluster did not call within %s either; check the address given to `peer invite --call`, " +
				"and that no firewall blocks TCP to port %d of this machine"
			return Result{}, fmt.Errorf(format, undialed, cfg.Wait, cfg.Listen.Port())
		}

		result, err := answerCall(ctx, cfg, conf, socket)
		if err == nil || !elsewhere(err) {
			return result, err
		}
	}
}

func answerCall(ctx context.Context, cfg Config, conf *tls.Config, socket net.Conn) (Result, error) {
	greeting, cancel := context.WithTimeout(ctx, connectTimeout) // a scanner must not keep the sponsor waiting
	defer cancel()
	secure := tls.Client(socket, conf)
	if err := secure.HandshakeContext(greeting); err != nil {
		socket.Close()
		return Result{}, err
	}

	ctx, cancel = context.WithTimeout(ctx, joinTime)
	defer cancel()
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

	found := at.Addr().Unmap().WithZone("")
	for i, row := range rows {
		if row.ID == identity.IDOf(key) && row.Addr.Addr() != found {
			rows[i].Seen = found
		}
	}
	return rows
}
