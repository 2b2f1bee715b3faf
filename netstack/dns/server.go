package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/netstack/dns/dns64"
	"starling.dev/starling/netstack/linux"
)

const (
	defaultPort = 53
	// datagram is the maximum size of an answer over UDP, even if the client accepts more. Some
	// links would fragment larger ones.
	datagram = 1232
	// burstBytes is the room for queries that arrive at once.
	burstBytes = 1 << 20
	// patience is the timeout for an answer from upstream.
	patience = 5 * time.Second
	// finishTime is the timeout for open queries when the server stops.
	finishTime = time.Second
)

// Server is a name server. It is a task that runs until its context ends.
type Server struct {
	cfg   Config
	zone  zone
	dns64 *dns64.Resolver
	ready chan struct{}

	shares shares
	misses misses
	own    resolvers // those that pods name

	contacts   contacts
	unanswered unanswered
	// withoutIPv4 holds the names that exist, but had no address for the A queries of pods that sent no AAAA query.
	withoutIPv4 misses
	// fenced holds the names that the fences of forks have refused.
	fenced misses
}

// New returns a Server. It starts nothing.
func New(cfg Config) (*Server, error) {
	if cfg.Port == 0 {
		cfg.Port = defaultPort
	}
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("configure names: %w", err)
	}
	translator, err := dns64.New(cfg.NAT64)
	if err != nil {
		return nil, fmt.Errorf("configure names: %w", err)
	}
	return &Server{
		cfg: cfg, zone: zone{directory: cfg.Directory, cluster: cfg.Cluster}, dns64: translator,
		ready: make(chan struct{}),
	}, nil
}

// String returns the task's name.
func (s *Server) String() string { return "names" }

// Ready returns a channel that is closed once the server listens.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// maxConns limits the TCP connections. Each may use 64 KB for a query.
const maxConns = 128

// Run answers queries until the context ends. It may be called again after an error.
func (s *Server) Run(ctx context.Context) error {
	udp, tcp, err := s.Listen(ctx)
	if err != nil {
		return err
	}
	return s.Serve(ctx, udp, tcp)
}

// Serve is like Run, on sockets from [Server.Listen]. It finishes the queries that it has read, and closes the sockets.
func (s *Server) Serve(ctx context.Context, udp net.PacketConn, tcp net.Listener) error {
	defer udp.Close()
	defer tcp.Close()

	group, ctx := errgroup.WithContext(ctx)
	for _, server := range []*dns.Server{{PacketConn: udp}, {Listener: netutil.NewLobby(maxConns).Listen(tcp)}} {
		group.Go(func() error { return s.serveSocket(ctx, server) })
	}
	select {
	case <-s.ready:
	default:
		close(s.ready)
	}
	return group.Wait()
}

// serveSocket runs the server of one socket until the context ends, and gives open queries finishTime more.
func (s *Server) serveSocket(ctx context.Context, server *dns.Server) error {
	answering, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()

	server.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) { s.serve(answering, w, q) })
	server.NotifyStartedFunc = func() {
		context.AfterFunc(ctx, func() {
			time.AfterFunc(finishTime, abandon)
			_ = server.ShutdownContext(answering) // clients repeat the queries that are left
		})
	}
	if err := server.ActivateAndServe(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("answer for names: %w", err)
	}
	return nil
}

// Listen opens both sockets. The address need not exist yet: the machine's network is set up only
// after the cluster's state is known.
func (s *Server) Listen(ctx context.Context) (udp net.PacketConn, tcp net.Listener, err error) {
	lc := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var failed error
		err := c.Control(func(fd uintptr) {
			failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_FREEBIND, 1)
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, burstBytes) // without it, clients repeat some queries
		})
		return errors.Join(err, failed)
	}}
	at := netip.AddrPortFrom(s.cfg.Address, cmp.Or(s.cfg.ListenPort, s.cfg.Port)).String()
	err = linux.In(s.cfg.Machine, func() error {
		if udp, err = lc.ListenPacket(ctx, "udp6", at); err != nil {
			return err
		}
		if tcp, err = lc.Listen(ctx, "tcp6", at); err != nil {
			return errors.Join(err, udp.Close())
		}
		return nil
	})
	if err != nil {
		return nil, nil, fmt.Errorf("listen for names at %s: %w", at, err)
	}
	return udp, tcp, nil
}

func (s *Server) serve(ctx context.Context, w dns.ResponseWriter, q *dns.Msg) {
	client, err := netip.ParseAddrPort(w.RemoteAddr().String())
	if err != nil {
		return
	}
	m := s.respond(ctx, client.Addr(), q)
	s.noteAnswer(client.Addr(), q, m, time.Now())
	opt := q.IsEdns0()
	if opt != nil && m.IsEdns0() == nil {
		m.SetEdns0(datagram, opt.Do())
	}
	if _, overUDP := w.RemoteAddr().(*net.UDPAddr); overUDP {
		size := dns.MinMsgSize
		if opt != nil {
			size = min(max(int(opt.UDPSize()), dns.MinMsgSize), datagram)
		}
		m.Truncate(size)
	}
	if err := w.WriteMsg(m); err != nil && ctx.Err() == nil {
		s.cfg.Log.Debug("could not send an answer", "client", client, "error", err)
	}
}

// knows reports whether a client belongs to the cluster. In mode lan, pods have addresses outside
// the cluster's prefix.
func (s *Server) knows(client netip.Addr) bool {
	if s.cfg.Cluster.Contains(client) || client.IsLoopback() {
		return true
	}
	owner, ok := s.cfg.Directory.Owner(client)
	return ok && owner.Pod != nil
}

// respond answers one query.
func (s *Server) respond(ctx context.Context, client netip.Addr, q *dns.Msg) *dns.Msg {
	switch {
	case !s.knows(client):
		return new(dns.Msg).SetRcode(q, dns.RcodeRefused)
	case q.Opcode != dns.OpcodeQuery:
		return new(dns.Msg).SetRcode(q, dns.RcodeNotImplemented)
	case len(q.Question) != 1:
		return new(dns.Msg).SetRcode(q, dns.RcodeFormatError)
	}
	z := s.zone
	if o, ok := z.directory.Owner(client); ok && o.Pod != nil {
		z.client = *o.Pod
		if m := z.answerShort(q, o.Pod.Key.Namespace); m != nil {
			return m
		}
	}
	if z.ours(strings.ToLower(dns.Fqdn(q.Question[0].Name))) && q.Question[0].Qclass == dns.ClassINET {
		m := z.answer(q)
		if short, ok := unqualified(q.Question[0].Name); ok && m.Rcode == dns.RcodeNameError {
			return cmp.Or(s.searchMachine(ctx, client, q, short), m)
		}
		return m
	}
	m, err := s.resolveOutside(ctx, z, client, q)
	if err != nil {
		s.cfg.Log.Debug("could not resolve a name", "name", q.Question[0].Name, "error", err)
		return new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
	}
	m.Id = q.Id
	return m
}

func (s *Server) forward(ctx context.Context, client netip.Addr, q *dns.Msg) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	leave, err := s.shares.enter(ctx, client)
	if err != nil {
		return nil, err
	}
	defer leave()

	upstream := s.cfg.Upstream
	o, _ := s.cfg.Directory.Owner(client)
	if o.Pod != nil && len(o.Pod.Nameservers) > 0 {
		upstream = s.own.at(o.Pod.Nameservers, s.cfg.Port, s.dialerOf(*o.Pod))
	}
	if o.Pod != nil && o.Pod.Fenced {
		upstream = s.fence(*o.Pod, upstream)
	}
	if o.Pod != nil && s.cfg.Translated(o.Pod.IPv4) {
		return s.dns64.Resolve(ctx, q, dns64.Upstream(upstream))
	}
	return upstream(ctx, q)
}
