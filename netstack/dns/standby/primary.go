package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/dns"
	"starling.dev/starling/netstack/service"
)

const (
	// listenAgain is the pause before a port is retried that another program uses.
	listenAgain = 5 * time.Second
	// syncTime is how long a new peer leaves the queries to the standby while its own directory is incomplete.
	syncTime = 5 * time.Second
)

// Config configures a [Primary]. All fields but Socket, ListenPort and OpenFence are required.
type Config struct {
	Settings
	// ListenPort is the port of the sockets, if the machine's rules lead there from the port of Address.
	ListenPort uint16
	// Socket is the path at which standbys connect. Only root may have access to its directory.
	Socket    string
	Directory *service.Directory
	// Loaded is closed when the directory has its first state.
	Loaded <-chan struct{}
	// PodNamespace returns the path of a pod's network namespace.
	PodNamespace func(podID string) string
	// OpenFence is that of [dns.Config].
	OpenFence func(ctx context.Context, namespace, host string, addresses []netip.Addr) error
	Log       *slog.Logger
}

// Primary runs the peer's name server, and keeps the standbys up to date.
type Primary struct {
	Server   *dns.Server
	Upstream *dns.Forwarder

	cfg     Config
	feed    feed
	changed chan struct{} // capacity 1: the standbys need an update
	offers  chan files    // capacity 1: the sockets of the previous peer; all standbys have the same

	failure atomic.Pointer[error] // why there are no sockets; nil while there are
}

// NewPrimary returns a Primary. It starts nothing.
func NewPrimary(cfg Config) (*Primary, error) {
	upstream := dns.NewForwarder(cfg.Address.Addr(), cfg.Resolvers...)
	names := cfg.config(cfg.Directory, upstream, cfg.Log)
	names.PodNamespace, names.ListenPort, names.OpenFence = cfg.PodNamespace, cfg.ListenPort, cfg.OpenFence
	server, err := dns.New(names)
	if err != nil {
		return nil, err
	}
	return &Primary{Server: server, Upstream: upstream, cfg: cfg, changed: make(chan struct{}, 1), offers: make(chan files, 1)}, nil
}

// Socket returns the argument for [Run], or "" if there can be no standby.
func (p *Primary) Socket() string { return p.cfg.Socket }

// Changed notes that the directory has changed. It does not block.
func (p *Primary) Changed() { syncs.Signal(p.changed) }

// Failure returns why the machine's pods have no names, or nil.
func (p *Primary) Failure() error {
	if err := p.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Run answers queries until the context ends. While the port is taken, the machine's pods have no names, and it logs a warning.
func (p *Primary) Run(ctx context.Context) error {
	var accepting sync.WaitGroup
	accepting.Go(func() {
		if err := p.accept(ctx); err != nil {
			p.cfg.Log.Warn("pods on this machine will have no DNS while the peer is away", "error", err)
		}
	})

	syncs.Await(ctx, p.cfg.Loaded) // until then, every query would fail
	for ctx.Err() == nil {
		sockets, err := p.acquire(ctx)
		if err == nil {
			p.failure.Store(nil)
			err = p.serve(ctx, sockets)
			syncs.After(ctx, redial)
		}
		if ctx.Err() == nil {
			p.failure.Store(&err)
			p.cfg.Log.Warn("pods on this machine have no DNS", "error", err)
		}
	}

	accepting.Wait()
	p.feed.hangUp()
	close(p.offers)
	(<-p.offers).close()
	return nil
}

// accept admits standbys until the context ends.
func (p *Primary) accept(ctx context.Context) error {
	if p.cfg.Socket == "" {
		return nil
	}

	_ = os.Remove(p.cfg.Socket) // a peer that was killed has left it
	listener, err := net.ListenUnix(network, &net.UnixAddr{Name: p.cfg.Socket})
	if err != nil {
		return fmt.Errorf("listen for the keepers: %w", err)
	}
	context.AfterFunc(ctx, func() { listener.Close() })

	for {
		conn, err := listener.AcceptUnix()
		switch {
		case err == nil:
			p.admit(conn)
		case errors.Is(err, net.ErrClosed):
			return nil
		default:
			syncs.After(ctx, redial) // the process may be out of descriptors
		}
	}
}

func (p *Primary) admit(conn *net.UnixConn) {
	offer, err := receive(conn)
	if err != nil {
		conn.Close()
		return
	}

	at := netip.AddrPortFrom(p.cfg.Address.Addr(), cmp.Or(p.cfg.ListenPort, p.cfg.Address.Port()))
	if len(offer) == socketFiles && addressOf(offer[fileUDP]) == at && len(p.offers) == 0 {
		p.offers <- offer
	} else {
		offer.close()
	}
	p.feed.add(conn)
	p.Changed()
}

// addressOf returns the address of an IPv6 socket, or the zero value.
func addressOf(socket *os.File) netip.AddrPort {
	name, _ := unix.Getsockname(int(socket.Fd()))
	if at, ok := name.(*unix.SockaddrInet6); ok {
		return netip.AddrPortFrom(netip.AddrFrom16(at.Addr), uint16(at.Port))
	}
	return netip.AddrPort{}
}

// acquire opens the sockets, or gets them from a standby. It gives up after listenAgain.
func (p *Primary) acquire(ctx context.Context) (files, error) {
	sockets, err := listen(ctx, p.Server)
	if err == nil {
		return sockets, nil
	}

	select {
	case sockets = <-p.offers:
	case <-time.After(listenAgain):
		return nil, err
	case <-ctx.Done():
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, syncTime)
	defer cancel()
	for !p.cfg.Directory.Synced() && syncs.Await(ctx, p.changed) {
	}
	return sockets, nil
}

// serve answers queries and feeds the standbys, until the context ends or the server fails. It closes the sockets.
func (p *Primary) serve(ctx context.Context, sockets files) error {
	defer sockets.close()
	var feeding sync.WaitGroup
	defer feeding.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	p.Changed()
	feeding.Go(func() { p.feed.run(ctx, p.cfg, sockets, p.changed) })
	return sockets.serve(ctx, p.Server)
}
