package join

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

const (
	connectTimeout = 2 * time.Second  // for opening a TCP connection
	joinTime       = 15 * time.Second // for the whole exchange with one sponsor
)

// maxSponsors limits how many machines a newcomer asks, referrals included.
const maxSponsors = 16

// Config configures [Join].
type Config struct {
	// Addr is the machine to ask first (host, or host:port). Optional: the token contains
	// its sponsor's addresses.
	Addr  string
	Token identity.Token     // required
	Key   ed25519.PrivateKey // the machine's key; required
	Name  string             // required
	// Replace requests the place of the dead machine with the same name.
	Replace bool
	// Now returns the newcomer's time, which the sponsor compares with its own. Optional.
	Now func() time.Time
	// Wait is how long the newcomer waits at Listen for a call of its sponsor, if it can dial no machine. Optional.
	Wait   time.Duration
	Listen netip.AddrPort
}

// Result is the result of a successful [Join].
type Result struct {
	// Log is the authorisation log, which admits this machine. Save it and the key before
	// anything else.
	Log *identity.Log
	// Sponsor is the machine that admitted this one. SponsorAddr is its address.
	Sponsor     crdt.MachineID
	SponsorAddr string
	// LocalAddr is the source address towards the sponsor. It is the one to advertise.
	LocalAddr netip.Addr
	// Known lists members through which this machine finds the cluster.
	Known []gossip.Known
	// Warning is a message for the user, or empty.
	Warning string
}

// ErrNoPeer means that no Starling peer at the address lets machines join.
var ErrNoPeer = errors.New("no peer to join through")

// Join makes this machine a member of the token's cluster. The sponsor first proves that it
// belongs to that cluster, and then this machine proves that it holds the token. Join
// follows referrals to other machines. Errors are sentences for the user; those of the
// sponsor have one of identity's codes.
func Join(ctx context.Context, cfg Config) (Result, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	conf, err := identity.JoinConfig(cfg.Key)
	if err != nil {
		return Result{}, fmt.Errorf("join: %w", err)
	}
	targets := slices.Clone(cfg.Token.Addresses)
	if cfg.Addr != "" {
		targets = append([]string{withPort(cfg.Addr)}, targets...)
	}
	var errs []error
	for i := 0; i < len(targets) && i < maxSponsors; i++ {
		if slices.Contains(targets[:i], targets[i]) {
			continue
		}
		result, err := joinAt(ctx, cfg, conf, targets[i])
		if identity.CodeOf(err) == api.NotSponsor {
			result, err = joinThrough(ctx, cfg, conf, targets[i], err)
		}
		if err == nil {
			return result, nil
		}
		if !elsewhere(err) {
			return Result{}, err
		}
		if r, ok := errors.AsType[*identity.Refusal](err); ok {
			targets = append(targets, r.Addresses...)
		}
		errs = append(errs, err)
	}
	if cfg.Wait > 0 {
		return awaitCall(ctx, cfg, conf, errors.Join(errs...))
	}
	return Result{}, errors.Join(errs...)
}

// elsewhere reports whether another machine may help: one that is reachable, one of the
// right cluster, or the sponsor, which is the first to know the token.
func elsewhere(err error) bool {
	switch identity.CodeOf(err) {
	case "", api.NotSponsor, api.WrongCluster, api.TokenInvalid:
		return true
	}
	return false
}

func withPort(addr string) string {
	if _, _, err := net.SplitHostPort(addr); err == nil {
		return addr
	}
	if ip, err := netip.ParseAddr(addr); err == nil {
		return netip.AddrPortFrom(ip, gossip.DefaultStreamPort).String()
	}
	return net.JoinHostPort(addr, strconv.Itoa(gossip.DefaultStreamPort))
}

func joinAt(ctx context.Context, cfg Config, conf *tls.Config, addr string) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	secure, err := dialJoin(ctx, conf, addr)
	if err != nil {
		return Result{}, err
	}

	result, err := joinOver(ctx, cfg, secure, secure, addr)
	markFound(result.Known, secure)
	return result, err
}

// joinOver runs the exchange on a connection, and closes it. first is the connection with the machine at addr, which is another
// one if that has passed the newcomer on.
func joinOver(ctx context.Context, cfg Config, secure, first *tls.Conn, addr string) (Result, error) {
	defer secure.Close()
	stop := context.AfterFunc(ctx, func() { secure.NetConn().Close() })
	defer stop()
	n := identity.Newcomer{Token: cfg.Token, Key: cfg.Key, Name: cfg.Name, Replace: cfg.Replace}
	log, reply, err := exchange(secure, n, cfg.Now, addr)
	if err != nil {
		return Result{}, err
	}
	server, err := identity.PeerKey(secure.ConnectionState())
	if err != nil {
		return Result{}, fmt.Errorf("join through %s: %w", addr, err)
	}
	return Result{
		Log: log, Sponsor: identity.IDOf(server), SponsorAddr: addr,
		LocalAddr: localAddr(secure), Known: withSeen(knownOf(reply.Peers), first),
		Warning: reply.Warning,
	}, nil
}

func dialJoin(ctx context.Context, conf *tls.Config, addr string) (*tls.Conn, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	raw, err := dialer.DialContext(ctx, "tcp", addr)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil, fmt.Errorf("%w: connection refused by %s; check that `peer` is running there, and the port (%w)", ErrNoPeer, addr, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %s can't be reached; check the address, and that no firewall blocks TCP to that port (%v)", ErrNoPeer, addr, err)
	}
	secure := tls.Client(raw, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		raw.Close()
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, fmt.Errorf("%w: TCP connects to %s, but the handshake times out; check the port; %s", ErrNoPeer, addr, gossip.StallRemedy)
		}
		return nil, fmt.Errorf("%w: the program at %s is not a Starling peer; check the port (%v)", ErrNoPeer, addr, err)
	}
	return secure, nil
}

func exchange(secure *tls.Conn, n identity.Newcomer, now func() time.Time, addr string) (*identity.Log, identity.JoinReply, error) {
	var none identity.JoinReply
	fail := func(err error) (*identity.Log, identity.JoinReply, error) {
		return nil, none, fmt.Errorf("join through %s: %w", addr, err)
	}
	raw, err := readMessage(secure, identity.MaxHello)
	if errors.Is(err, io.EOF) {
		return nil, none, fmt.Errorf("%w: the machine at %s refused the connection; it may be busy, so try again in a minute", ErrNoPeer, addr)
	}
	if err != nil {
		return fail(err)
	}
	hello, err := identity.ParseHello(raw)
	if err != nil {
		return fail(err)
	}
	state := secure.ConnectionState()
	server, err := identity.PeerKey(state)
	if err != nil {
		return fail(err)
	}
	binding, err := identity.ChannelBinding(state)
	if err != nil {
		return fail(err)
	}
	request, err := n.Request(hello, server, binding, now())
	if err != nil {
		return fail(err)
	}
	if err := writeMessage(secure, request.Bytes()); err != nil {
		return fail(err)
	}
	reply, err := readReply(secure)
	if err != nil {
		return fail(err)
	}
	log, err := n.Open(hello, reply)
	if err != nil {
		return fail(err)
	}
	return log, reply, nil
}

// readReply reads all pages of the reply.
func readReply(secure *tls.Conn) (identity.JoinReply, error) {
	for records := [][]byte(nil); ; {
		raw, err := readMessage(secure, identity.MaxJoinReply)
		if err != nil {
			return identity.JoinReply{}, fmt.Errorf("the machine did not answer the request: %w; join again with the same token", err)
		}
		reply, err := identity.ParseJoinReply(raw)
		if err != nil {
			return identity.JoinReply{}, err
		}
		records = append(records, reply.Records...)
		if reply.Records = records; !reply.More {
			return reply, nil
		}
	}
}

// knownOf converts the peers of a reply. It skips invalid ones, since the others lead to
// them.
func knownOf(peers []identity.Peer) []gossip.Known {
	var rows []gossip.Known
	for _, p := range peers {
		addr, err := netip.ParseAddrPort(p.Address)
		if err == nil && !p.Machine.IsZero() {
			// The reply has no gossip port. Gossip reports it once the machine is reached.
			rows = append(rows, gossip.Known{ID: p.Machine, Addr: netip.AddrPortFrom(addr.Addr().Unmap(), gossip.DefaultGossipPort), StreamPort: addr.Port()})
		}
	}
	return rows
}
