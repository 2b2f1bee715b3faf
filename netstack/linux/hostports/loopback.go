package hostports

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/internal/base/splice"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// loopback makes TCP host ports answer at 127.0.0.1 and ::1. The kernel does not forward packets
// from these addresses, so this process copies the data.
type loopback struct {
	fd   int // the machine's namespace
	mu   sync.Mutex
	open map[relay]net.Listener
}

// relay is a port of the machine at one of the two addresses, and the port of a pod behind it.
type relay struct{ at, to netip.AddrPort }

// set opens these ports and closes all others. If a program listens there already, it keeps the
// port.
func (l *loopback) set(ports []netstack.HostPort) error {
	wanted := map[relay]bool{}
	for _, p := range ports {
		if p.InRange {
			continue
		}
		for _, a := range []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()} {
			wanted[relay{netip.AddrPortFrom(a, p.Host), netip.AddrPortFrom(p.Pod, p.Port)}] = true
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
		var listener net.Listener
		if linux.Within(l.fd, func() (err error) { listener, err = net.Listen("tcp", r.at.String()); return err }) == nil {
			l.open[r] = listener
			go l.serve(listener, r.to)
		}
	}
	return errors.Join(errs...)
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
	_ = splice.Join(client, pod, splice.Config{}) // either side may end the connection
}
