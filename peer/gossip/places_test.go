package gossip

import (
	"net"
	"sync"
	"testing"

	"starling.dev/starling/crdt"
)

// places is a set of transports on loopback, of which only some can dial each other. Each open way is a proxy, so that a test can
// silence it.
type places struct {
	t     *testing.T
	m     map[int]*stream
	trust *admitted
	// links wakes the test when any machine's link has changed.
	links *watcher

	mu   sync.Mutex
	ways map[[2]crdt.MachineID]*way
}

// way is a TCP proxy from one machine to another.
type way struct {
	address string

	mu     sync.Mutex
	silent bool // drops everything, like a machine without power
}

// nowhere is an address that refuses connections.
const nowhere = "127.0.0.1:1"

func startPlaces(t *testing.T, count int) *places {
	p := &places{t: t, m: map[int]*stream{}, links: newWatcher(), ways: map[[2]crdt.MachineID]*way{}}
	p.trust = admit(1, 2, 3, 4)
	for i := 1; i <= count; i++ {
		p.m[i] = startStream(t, i, &book{}, p.trust, func(c *TransportConfig) {
			c.Lookup = func(id crdt.MachineID) []string { return []string{p.address(keyID(i), id)} }
			c.OnLink = func(crdt.MachineID) { go p.links.update(func() {}) }
		})
	}
	return p
}

func (p *places) address(from, to crdt.MachineID) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w := p.ways[[2]crdt.MachineID{from, to}]; w != nil {
		return w.address
	}
	return nowhere
}

// open lets one machine dial another.
func (p *places) open(from, to int) *way { return p.misdirect(from, to, to) }

// misdirect makes one machine find a third at the address of another.
func (p *places) misdirect(from, to, found int) *way {
	l, err := net.Listen("tcp", loopback.String())
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { l.Close() })
	w := &way{address: l.Addr().String()}
	go w.serve(l, p.m[found].addr())

	p.mu.Lock()
	defer p.mu.Unlock()
	p.ways[[2]crdt.MachineID{keyID(from), keyID(to)}] = w
	return w
}

// connect makes one machine keep connections with others, and waits for them.
func (p *places) connect(from int, to ...int) {
	p.t.Helper()
	var ids []crdt.MachineID
	for _, i := range to {
		ids = append(ids, keyID(i))
	}
	p.m[from].SetPeers(ids)
	for _, i := range to {
		p.m[from].waitUp(p.t, keyID(i), true)
		p.m[i].waitUp(p.t, keyID(from), true)
		for _, pair := range [][2]int{{from, i}, {i, from}} { // each has then read the other's first frame
			if _, err := p.m[pair[0]].Ping(p.t.Context(), keyID(pair[1])); err != nil {
				p.t.Fatal(err)
			}
		}
	}
}

func (p *places) waitLink(from, to int, what string, ok func(Link) bool) {
	p.t.Helper()
	p.links.wait(p.t, what, func() bool { return ok(PathsOf(p.m[from].Transport).Link(keyID(to))) })
}

func (w *way) serve(l net.Listener, target string) {
	for {
		near, err := l.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", target)
		if err != nil {
			near.Close()
			continue
		}
		go w.copy(near, far)
		go w.copy(far, near)
	}
}

func (w *way) copy(to, from net.Conn) {
	defer from.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		w.mu.Lock()
		silent := w.silent
		w.mu.Unlock()

		if !silent {
			_, _ = to.Write(buffer[:n]) // the other direction notices an error
		}
		if err != nil && !silent {
			to.Close()
		}
		if err != nil {
			return
		}
	}
}

func (w *way) silence() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.silent = true
}
