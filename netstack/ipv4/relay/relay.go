package relay

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// At is where the relay listens in a pod. No protocol is assigned to the port.
var At = netip.MustParseAddrPort("[::1]:4")

// at4 is where the relay listens for clients of aliases.
var at4 = netip.MustParseAddrPort("127.0.0.1:4")

// dockerNames is the address of Docker's name server, which many images have in their settings.
var dockerNames = netip.MustParseAddrPort("127.0.0.11:53")

const (
	dialTime       = 20 * time.Second
	maxConnections = 4096 // further ones wait
	maxUnsent      = 64 << 10
	pause          = 50 * time.Millisecond
)

// Serve relays connections in the network namespace at path until the context ends, which also ends the connections.
// Only one call serves a namespace. The others wait for its end. resolv is the pod's resolv.conf.
func Serve(ctx context.Context, path, resolv string) error {
	fd, err := linux.OpenNamespace(path)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := lock(ctx, fd); err != nil || ctx.Err() != nil {
		return err
	}
	server, _, _ := strings.Cut(strings.TrimPrefix(resolv, "nameserver "), "\n")
	p := pod{namespace: fd, server: net.JoinHostPort(server, "53"), inside: new(sync.Mutex)}
	var group errgroup.Group
	for _, at := range []netip.AddrPort{At, at4} {
		group.Go(func() error { return p.serveTCP(ctx, at) })
		group.Go(func() error { return p.serveUDP(ctx, at) })
	}
	return group.Wait()
}

// Forward listens at an address of the network namespace at path, for "tcp" or "udp", and connects each client to a target in the
// namespace of the process. It waits while the address is taken. The end of the context closes the port, and Forward returns once
// the open TCP connections have ended, too.
func Forward(ctx context.Context, path, network string, at, target netip.AddrPort) error {
	fd, err := linux.OpenNamespace(path)
	if err != nil {
		return err
	}
	defer unix.Close(fd)

	p := pod{namespace: fd, inside: new(sync.Mutex), target: target}
	if network == netstack.ProtocolUDP {
		return p.serveUDP(ctx, at)
	}
	return p.serveTCP(ctx, at)
}

// lock waits for the lock of a namespace until ctx ends. It polls, because a blocking flock can't be interrupted. A restart
// in place frees the lock soon or not at all, so the pause grows with the time.
func lock(ctx context.Context, namespace int) error {
	for began := time.Now(); ; {
		err := unix.Flock(namespace, unix.LOCK_EX|unix.LOCK_NB)
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, unix.EWOULDBLOCK):
			return fmt.Errorf("wait for the pod's other relay: %w", err)
		case !syncs.After(ctx, min(pause+time.Since(began)/100, time.Second)):
			return nil
		}
	}
}

// pod is an open network namespace and its name server.
type pod struct {
	namespace int
	server    string
	inside    *sync.Mutex
	// target is where all clients are led. It is zero for [Serve].
	target netip.AddrPort
	// targetInside is true if the target is reached from the namespace, and false if from that of the process.
	targetInside bool
	// forVisitor is true in the copy that connects a client from outside to the pod's program.
	forVisitor bool
}

// listen repeats a function until it succeeds, since a process may lose its lock before its sockets.
func (p pod) listen(ctx context.Context, open func() error) bool {
	backoff := retry.Backoff{First: time.Millisecond, Max: retry.NoLimit}
	for p.within(open) != nil {
		if !syncs.After(ctx, backoff.Next()) {
			return false
		}
	}
	return true
}

// within calls f in the namespace. That takes a thread, which counts against the limit of the peer's or containerd's
// service. So the calls take turns, and f must not wait.
func (p pod) within(f func() error) error {
	p.inside.Lock()
	defer p.inside.Unlock()
	return linux.Within(p.namespace, f)
}

// dial connects from the namespace, and waits outside of it.
func (p pod) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Control: control(func(fd int) error {
		if err := p.within(func() error { return renew(fd) }); err != nil || !p.forVisitor {
			return err
		}
		return bindVisitor(fd)
	})}
	return dialer.DialContext(ctx, network, address)
}

// renew replaces an unused socket with one of the thread's namespace.
func renew(fd int) error {
	family, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN) // Socket fails too
	kind, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	inner, err := unix.Socket(family, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(inner)
	return unix.Dup3(inner, fd, unix.O_CLOEXEC)
}

// reach connects to the target of an address: the pod's own program, its name server, or the service behind an alias.
func (p pod) reach(ctx context.Context, network string, e ends) (net.Conn, error) {
	asked := e.asked
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	if p.targetInside {
		return p.dial(ctx, network, p.target.String())
	}
	if p.target.IsValid() {
		return new(net.Dialer).DialContext(ctx, network, p.target.String())
	}
	if netip.AddrPortFrom(asked.Addr().Unmap(), asked.Port()) == dockerNames {
		return p.dial(ctx, network, p.server)
	}
	to := netstack.SelfIPv4
	if a := asked.Addr().Unmap(); a.IsLoopback() {
		return nil, errors.New("the relay would connect to itself")
	} else if a.Is4() {
		names := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) { return p.dial(ctx, network, p.server) }}
		all, err := names.LookupNetIP(ctx, "ip6", netstack.AliasName(a))
		if err != nil {
			return nil, err
		}
		to = all[rand.N(len(all))]
	}
	p.forVisitor = e.isVisitor()
	return p.dial(ctx, network, netip.AddrPortFrom(to, asked.Port()).String())
}

func (p pod) serveTCP(ctx context.Context, at netip.AddrPort) error {
	var l *net.TCPListener
	if !p.listen(ctx, func() (err error) { l, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at)); return err }) {
		return nil
	}
	context.AfterFunc(ctx, func() { l.Close() })
	if p.target.IsValid() {
		ctx = context.WithoutCancel(ctx) // a program closes its port before it finishes its requests
	}

	var group errgroup.Group
	group.SetLimit(maxConnections)
	for {
		switch client, err := l.AcceptTCP(); {
		case errors.Is(err, net.ErrClosed):
			return group.Wait()
		case err != nil: // the process may be out of file descriptors
			syncs.After(ctx, pause)
		default:
			group.Go(func() error { p.connect(ctx, client); return nil })
		}
	}
}

func (p pod) connect(ctx context.Context, client *net.TCPConn) {
	defer client.Close()
	reached, err := p.reach(ctx, "tcp", ends{client.RemoteAddr().(*net.TCPAddr).AddrPort(), client.LocalAddr().(*net.TCPAddr).AddrPort()})
	if err != nil {
		_ = client.SetLinger(0)
		return
	}
	program := reached.(*net.TCPConn)
	defer program.Close()
	defer context.AfterFunc(ctx, func() {
		client.Close()
		program.Close()
	})()

	// No limit of the pod covers this memory. By default, the socket and the pipe of a splice would queue megabytes.
	for _, conn := range []*net.TCPConn{client, program} {
		if raw, err := conn.SyscallConn(); err == nil {
			_ = option(unix.SOL_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)("", "", raw)
		}
	}
	if netutil.Splice(client, program, netutil.SpliceConfig{Buffered: true, AfterError: time.Second}) != nil {
		_ = client.SetLinger(0)
	}
}
