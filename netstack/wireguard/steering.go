package wireguard

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/wireguard/udpstream"
)

// The pause between two checks of a tunnel begins at recheckMin, and doubles. It grows further for a tunnel that works through its
// forwarder, because a vain attempt to leave that interrupts it.
const (
	recheckMin       = 10 * time.Second
	recheckFailing   = time.Minute
	recheckForwarded = 10 * time.Minute
)

var errNoPeer = errors.New("there is no tunnel to the machine")

// steering chooses the endpoints of a device's peers. It watches only the tunnels that are in doubt or forwarded, so it has nothing
// to do while all work directly. Without Config.Paths it does nothing.
type steering struct {
	device *Device
	ctx    context.Context // of all tasks; it ends with the device's Run
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	// mu guards watches, their forwarders and the start of tasks. It is never held together with the device's lock.
	mu      sync.Mutex
	watches map[string]*watch
}

func newSteering(d *Device) *steering {
	ctx, cancel := context.WithCancel(context.Background())
	return &steering{device: d, ctx: ctx, cancel: cancel, watches: map[string]*watch{}}
}

// stop ends all watches and forwarders.
func (s *steering) stop() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.tasks.Wait()
}

// check makes the watch of a machine check its tunnel now.
func (s *steering) check(machine string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.watchLocked(machine); w != nil {
		syncs.Signal(w.changed)
	}
}

// watchLocked returns the watch of a machine, and starts it if necessary. It returns nil if the steering is off or has stopped.
func (s *steering) watchLocked(machine string) *watch {
	if s.device.cfg.Paths == nil || s.ctx.Err() != nil {
		return nil
	}
	if w := s.watches[machine]; w != nil {
		return w
	}

	ctx, cancel := context.WithCancel(s.ctx)
	w := &watch{
		steering: s, device: s.device, paths: s.device.cfg.Paths, machine: machine, ctx: ctx, cancel: cancel,
		changed: make(chan struct{}, 1), astray: make(chan struct{}, 1),
	}
	s.watches[machine] = w
	s.tasks.Go(w.run)
	return w
}

// review looks at a sample of all tunnels. It watches those that are stalled, and checks those whose endpoint and forwarder don't match.
// It ends the watches of machines that are no peers any more.
func (s *steering) review(list []Tunnel) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for machine, w := range s.watches {
		if _, ok := findTunnel(list, machine); !ok {
			s.endLocked(w)
		}
	}
	for _, t := range list {
		w := s.watches[t.Machine]
		switch {
		case w == nil && (t.stalled || t.Forwarded):
			s.watchLocked(t.Machine)
		case w != nil && isAstray(t, w.forwarder):
			syncs.Signal(w.astray)
		}
	}
}

// endLocked ends a watch and its forwarder.
func (s *steering) endLocked(w *watch) {
	w.cancel()
	if s.watches[w.machine] == w {
		delete(s.watches, w.machine)
	}
}

// retire ends a watch, unless it was asked for another check. It reports whether the watch has ended.
func (s *steering) retire(w *watch) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(w.changed) > 0 {
		return false
	}
	s.endLocked(w)
	return true
}

// accept gives a connection to the forwarder for a machine.
func (s *steering) accept(machine string, conn net.Conn, carrier string) error {
	peer, ok := s.device.peer(machine)
	if !ok {
		return errNoPeer
	}

	s.mu.Lock()
	w := s.watchLocked(machine)
	s.mu.Unlock()
	if w == nil {
		return errNoPeer
	}

	f, err := s.openForwarder(w, peer)
	if err != nil {
		return err
	}
	f.Offer(udpstream.Conn{Conn: conn, Carrier: carrier})
	return nil
}

// openForwarder returns the forwarder of a watch, and starts it if necessary.
func (s *steering) openForwarder(w *watch, peer Peer) (*udpstream.Forwarder, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := w.ctx.Err(); err != nil {
		return nil, err
	}
	if w.forwarder != nil {
		return w.forwarder, nil
	}

	cfg := udpstream.Config{
		Port: s.device.listenPort(), Preferred: s.device.goesFirst(peer), Log: s.device.cfg.Log.With("machine", w.machine),
		Dial: func(ctx context.Context) (udpstream.Conn, error) {
			conn, carrier, err := w.paths.Dial(ctx, w.machine)
			return udpstream.Conn{Conn: conn, Carrier: carrier}, err
		},
		Blame: w.paths.Blame,
	}
	var f *udpstream.Forwarder
	err := s.device.within(func() (err error) {
		f, err = udpstream.Open(cfg)
		return err
	})
	if err != nil {
		return nil, err
	}

	w.forwarder = f
	s.tasks.Go(func() { f.Run(w.ctx) })
	return f, nil
}

// forwarderOf returns the forwarder for a machine, or nil.
func (s *steering) forwarderOf(machine string) *udpstream.Forwarder {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.watches[machine]; w != nil {
		return w.forwarder
	}
	return nil
}

// isForwarder reports whether an endpoint is that of a forwarder, of this process or of an earlier one.
func isForwarder(endpoint netip.AddrPort, p Peer) bool {
	return endpoint.Addr().IsLoopback() && endpoint != p.Endpoint
}
