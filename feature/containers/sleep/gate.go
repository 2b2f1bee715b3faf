package sleep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux"
)

// maxWaiting limits the SYNs that a gate keeps. With maxPacket, that is 1 MiB. Further clients get in when they repeat theirs.
const maxWaiting = 4096

// Gate is the gate of one pod. Run may be called concurrently with the other methods, which one goroutine calls.
type Gate struct {
	namespace int
	table     *table
	log       *netlink.Conn
	link      *link
	// knocked has capacity 1. A token means that a connection has begun to wait.
	knocked chan struct{}

	mu      sync.Mutex // guards the fields below
	held    []uint16
	waiting map[flow][]byte // the latest SYN of each connection to a held port
	// resent has the connections to other ports whose SYN was sent on since the last Release.
	resent map[flow]bool
}

// OpenGate returns the gate of the network namespace at path, and creates its table if there is none. Ports that were held stay so.
// hostLink is the name of the machine's end of the pod's link.
func OpenGate(path, hostLink string) (_ *Gate, err error) {
	g := &Gate{knocked: make(chan struct{}, 1), waiting: map[flow][]byte{}, resent: map[flow]bool{}}
	if g.namespace, err = linux.OpenNamespace(path); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			g.Close()
		}
	}()

	if g.link, err = openLink(g.namespace, hostLink); err != nil {
		return nil, err
	}
	if g.table, err = openTable(g.namespace); err != nil {
		return nil, err
	}
	if g.held, err = g.table.ensure(); err != nil {
		return nil, err
	}
	if g.log, err = openLog(g.namespace); err != nil {
		return nil, err
	}
	return g, nil
}

// GateExists reports whether the network namespace at path has a gate's table.
func GateExists(path string) (bool, error) {
	namespace, err := linux.OpenNamespace(path)
	if err != nil {
		return false, err
	}
	defer unix.Close(namespace)

	t, err := openTable(namespace)
	if err != nil {
		return false, err
	}
	defer t.close()
	return t.exists()
}

// Close closes the gate's sockets. Its table stays.
func (g *Gate) Close() {
	if g.log != nil {
		g.log.Close()
	}
	if g.table != nil {
		g.table.close()
	}
	if g.link != nil {
		g.link.close()
	}
	unix.Close(g.namespace)
}

// Remove removes the gate's table.
func (g *Gate) Remove() error { return g.table.remove() }

// Run receives the SYNs of held ports until the context ends.
func (g *Gate) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { g.log.Close() })()
	for {
		messages, err := g.log.Receive()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("receive the connections that wait: %w", err)
		}

		for _, m := range messages {
			if packet := loggedPacket(m); packet != nil {
				g.take(packet)
			}
		}
	}
}

// take keeps a dropped SYN. If its port has been released meanwhile, it sends it on at once. It does so only once, because a rule
// of the pod's own can return the SYN for ever.
func (g *Gate) take(packet []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()

	f, ok := prepareSYN(packet)
	if ok && !slices.Contains(g.held, f.to.Port()) {
		if !g.resent[f] && len(g.resent) < maxWaiting {
			g.resent[f] = true
			_ = g.link.send(packet) // or the client repeats it
		}
		return
	}
	if ok && (len(g.waiting) < maxWaiting || g.waiting[f] != nil) {
		g.waiting[f] = packet
	}
	syncs.Signal(g.knocked)
}

// Knocked delivers a value when a connection has begun to wait since the last Hold.
func (g *Gate) Knocked() <-chan struct{} { return g.knocked }

// Attempts returns the number of SYNs that have arrived from outside the pod. One that got past a port before Hold returned is
// included.
func (g *Gate) Attempts() (uint64, error) { return g.table.attempts() }

// Held returns the ports that are held.
func (g *Gate) Held() []uint16 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.held)
}

// Awaited returns the held ports at which connections wait, sorted.
func (g *Gate) Awaited() (ports []uint16) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for f := range g.waiting {
		ports = append(ports, f.to.Port())
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// Hold makes new connections to the ports wait. Open connections, and those from inside the pod, are not affected.
func (g *Gate) Hold(ports []uint16) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-g.knocked:
	default:
	}

	if err := g.table.add(ports); err != nil {
		return err
	}
	g.held = append(g.held, ports...)
	return nil
}

// Restore writes the table again, with the ports that are held, in case a program of the pod has changed it. It resets Attempts.
func (g *Gate) Restore() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, err := g.table.ensure(); err != nil {
		return err
	}
	return g.table.add(g.held)
}

// Release opens held ports, and lets in the connections that wait at them.
func (g *Gate) Release(ports []uint16) error {
	if len(ports) == 0 {
		return nil
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.table.delete(ports); err != nil {
		return err
	}
	g.held = slices.DeleteFunc(g.held, func(port uint16) bool { return slices.Contains(ports, port) })
	g.resent = map[flow]bool{}

	var failure error
	for f, packet := range g.waiting {
		if slices.Contains(ports, f.to.Port()) {
			delete(g.waiting, f)
			if err := g.link.send(packet); !errors.Is(err, unix.ENOBUFS) && err != nil {
				failure = err
			}
		}
	}
	if len(g.waiting) == 0 {
		g.waiting = map[flow][]byte{} // a map does not shrink
	}
	return failure
}
