package hostports

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
)

// loopback makes host ports answer at 127.0.0.1 and ::1. The kernel does not forward packets
// from these addresses, so this process copies the data.
type loopback struct {
	fd   int // the machine's namespace
	mu   sync.Mutex
	open map[localPort]io.Closer
}

// localPort is a port of the machine at one of the two addresses, and the port of a pod behind it.
type localPort struct {
	protocol string
	at, to   netip.AddrPort
}

// set opens these ports and closes all others. If a program listens there already, it keeps the
// port for that protocol.
func (l *loopback) set(ports []netstack.HostPort) error {
	wanted := map[localPort]bool{}
	for _, p := range ports {
		if p.InRange {
			continue
		}
		for _, a := range []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()} {
			at, to := netip.AddrPortFrom(a, p.Host), netip.AddrPortFrom(p.Pod, p.Port)
			for _, protocol := range p.Protocols() {
				// The port is reserved only on the pod's machine, and a program may want it here later.
				if protocol == netstack.ProtocolTCP || !p.Remote {
					wanted[localPort{protocol, at, to}] = true
				}
			}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for r, listener := range l.open {
		if !wanted[r] {
			delete(l.open, r)
			errs = append(errs, listener.Close())
		}
	}
	for r := range wanted {
		if l.open[r] != nil {
			continue
		}
		if listener, err := l.listen(r); err == nil {
			l.open[r] = listener
		}
	}
	return errors.Join(errs...)
}

// listen opens a port, and serves it until it is closed.
func (l *loopback) listen(p localPort) (io.Closer, error) {
	if p.protocol == netstack.ProtocolUDP {
		return relay.OpenUDP(l.fd, p.at, p.to)
	}

	var listener net.Listener
	if err := linux.Within(l.fd, func() (err error) { listener, err = net.Listen("tcp", p.at.String()); return err }); err != nil {
		return nil, err
	}
	go l.serve(listener, p.to)
	return listener, nil
}

// serve connects clients with the pod until the listener is closed.
func (l *loopback) serve(listener net.Listener, pod netip.AddrPort) {
	for {
		client, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // the process may be out of file descriptors
			time.Sleep(100 * time.Millisecond)
		default:
			go l.connect(client, pod)
		}
	}
}

func (l *loopback) connect(client net.Conn, to netip.AddrPort) {
	defer client.Close()
	var pod net.Conn
	if linux.Within(l.fd, func() (err error) { pod, err = net.Dial("tcp", to.String()); return err }) != nil {
		return
	}
	defer pod.Close()
	_ = netutil.Splice(client, pod, netutil.SpliceConfig{}) // either side may end the connection
}
