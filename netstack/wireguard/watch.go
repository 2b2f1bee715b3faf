package wireguard

import (
	"context"
	"net/netip"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/wireguard/udpstream"
)

const (
	// answerWait is how long the other machine may take to answer through a tunnel, and polling how often the device is read meanwhile.
	answerWait, polling = 2 * time.Second, 250 * time.Millisecond
	// turn is how long one end lets the other act first. Two handshakes that cross both fail.
	turn = answerWait + time.Second
	// handshakeRetry is WireGuard's interval between handshakes that get no answer (REKEY_TIMEOUT).
	handshakeRetry = 5 * time.Second
	// drain is how long packets may still arrive through a carrier after a tunnel has left it.
	drain = time.Second
	// recentHandshake is the age up to which a handshake proves an endpoint. It covers the wait for a sample, and a check in progress.
	recentHandshake = 3 * sampling
	// connectWait bounds the wait for a connection to the machine.
	connectWait = 15 * time.Second
)

// watch looks after the tunnel to one machine, until it works directly.
type watch struct {
	steering *steering
	device   *Device
	paths    Paths
	machine  string
	ctx      context.Context // ends with the watch
	cancel   context.CancelFunc
	changed  chan struct{} // asks for a check
	astray   chan struct{} // a sample has shown the endpoint away from the forwarder

	forwarder *udpstream.Forwarder // nil until one is needed; guarded by steering.mu
}

// verdict is the result of a check.
type verdict int

const (
	settled   verdict = iota // the tunnel works directly, or there is none
	forwarded                // it uses its forwarder
	failing
)

func (w *watch) run() {
	for pause := recheckMin; w.ctx.Err() == nil; {
		syncs.After(w.ctx, polling) // one check serves a burst of changes
		select {
		case <-w.changed:
		default:
		}

		limit := recheckFailing
		switch w.check() {
		case settled:
			if w.steering.retire(w) {
				return
			}
		case forwarded:
			limit = recheckForwarded
		}

		pause = min(pause, limit)
		if w.awaitChange(pause) {
			pause = recheckMin
			continue
		}
		if pause == recheckForwarded {
			w.connect() // in a large cluster, nothing else may find out that the machine can be dialled now
		}
		pause *= 2 // unlike a retry.Backoff, it continues from a limit that changes with the path
	}
}

// awaitChange waits at most for the pause, and reports whether a check was asked for or the tunnel has gone astray.
func (w *watch) awaitChange(pause time.Duration) bool {
	ctx, cancel := context.WithTimeout(w.ctx, pause)
	defer cancel()

	for {
		select {
		case <-w.changed:
			return true
		case <-w.astray:
			// The sample may show no more than this watch's own attempt to leave the forwarder.
			if t, ok := w.tunnel(); ok && isAstray(t, w.steering.forwarderOf(w.machine)) {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
}

// isAstray reports whether the device sends past the forwarder, or to one although f is nil.
func isAstray(t Tunnel, f *udpstream.Forwarder) bool {
	if f == nil {
		return t.Forwarded
	}
	return t.Seen != f.Addr()
}

// check keeps a direct endpoint that works, and otherwise looks for a better one.
func (w *watch) check() verdict {
	t, ok := w.tunnel()
	if !ok {
		return settled
	}

	began := w.device.now()
	if !t.Forwarded && w.answersDirectly(answerWait+w.delay(t)) {
		return settled
	}

	t, _ = w.tunnel()
	hasForwarder := w.steering.forwarderOf(w.machine) != nil
	if hasForwarder && !t.Forwarded && began.Sub(t.Handshake) < recentHandshake {
		return settled // the other end has left its forwarder, and a firewall may drop echo requests
	}
	if hasForwarder || t.Forwarded {
		return w.checkForwarded()
	}
	if !w.connect() {
		return failing
	}

	link := w.paths.Link(w.machine)
	switch {
	case link.Carried:
		// The other machine may not have known this one's key at the first handshake.
		if t.Handshake.IsZero() && w.answersDirectly(handshakeRetry-answerWait) {
			return settled
		}
		return w.checkForwarded()
	case link.Addr.IsValid() && w.tryAddresses(link.Addr):
		return settled
	}
	// A machine that this one has not dialled does the same at its end, and the device learns its address from its packets.
	return failing
}

// tryAddresses renews the tunnel at the address where the machine answers dials, and reports whether it works. If handshakes fail there
// already, the advertised address gets another chance first.
func (w *watch) tryAddresses(dialled netip.Addr) bool {
	t, ok := w.tunnel()
	if !ok || t.Forwarded {
		return false
	}

	endpoint := netip.AddrPortFrom(dialled, t.Endpoint.Port())
	if t.Seen == endpoint && t.Handshake.IsZero() {
		if t.Endpoint == endpoint {
			return false // the device keeps trying
		}
		if w.handshakesAt(t.Endpoint) {
			return true
		}
	}
	return w.handshakesAt(endpoint)
}

// checkForwarded makes the tunnel use its forwarder. It then tries to leave it, if the machine can be dialled.
func (w *watch) checkForwarded() verdict {
	t, ok := w.tunnel()
	if !ok {
		return failing
	}
	f, err := w.steering.openForwarder(w, t.Peer)
	if err != nil {
		if w.ctx.Err() == nil {
			w.device.cfg.Log.Warn("can't forward a tunnel through a connection", "machine", w.machine, "error", err)
		}
		return failing
	}
	if t.Seen != f.Addr() {
		w.point(f.Addr(), t.Handshake.IsZero())
		w.device.echo(t.Peer) // makes the forwarder dial, and the other device follow
	}

	if !w.directAddr().IsValid() {
		return forwarded
	}
	syncs.After(w.ctx, w.delay(t))
	t, _ = w.tunnel()
	if addr := w.directAddr(); addr.IsValid() && t.Forwarded && w.leave(f, netip.AddrPortFrom(addr, t.Endpoint.Port())) {
		return settled
	}
	return forwarded
}

// directAddr returns the address at which the machine can be dialled now. It is invalid if there is none.
func (w *watch) directAddr() netip.Addr {
	if link := w.paths.Link(w.machine); !link.Carried {
		return link.Addr
	}
	return netip.Addr{}
}

// leave moves the tunnel from its forwarder to a direct endpoint, or back if that fails. It reports whether the endpoint works.
//
// A device answers to the source of the latest packet. So the forwarder is muted, or a late packet would move this end back. A late
// packet may move the other end back, too, so this end sends directly once more when none is left on the way.
func (w *watch) leave(f *udpstream.Forwarder, endpoint netip.AddrPort) bool {
	f.Mute(true)
	if !w.handshakesAt(endpoint) {
		f.Mute(false)
		w.point(f.Addr(), true)
		return false
	}

	syncs.After(w.ctx, drain)
	w.answersDirectly(answerWait) // the handshake is proof enough, and a firewall may drop echo requests
	f.Mute(false)
	return true
}

// answersDirectly sends echo requests through the tunnel, and reports whether any packet comes back by a direct endpoint in time.
// The requests also open the way through a NAT, and show the other device where this machine is.
func (w *watch) answersDirectly(within time.Duration) bool {
	before, _ := w.tunnel()
	t := before
	for range within / polling {
		w.device.echo(t.Peer)
		if !syncs.After(w.ctx, polling) {
			return false
		}
		if t, _ = w.tunnel(); t.Forwarded || t.Received > before.Received {
			return !t.Forwarded
		}
	}
	return false
}

// handshakesAt begins a new session at an endpoint, and reports whether a direct handshake succeeds in time.
func (w *watch) handshakesAt(endpoint netip.AddrPort) bool {
	if !w.point(endpoint, true) {
		return false
	}
	for range answerWait / polling {
		if !syncs.After(w.ctx, polling) {
			return false
		}
		if t, _ := w.tunnel(); !t.Handshake.IsZero() {
			return !t.Forwarded
		}
	}
	return false
}

// point sets the tunnel's endpoint, and reports whether it could. With renew, it also begins a new session at once.
func (w *watch) point(endpoint netip.AddrPort, renew bool) bool {
	if w.ctx.Err() != nil {
		return false
	}
	err := w.device.point(w.machine, endpoint, renew)
	if err != nil {
		w.device.cfg.Log.Warn("can't set the endpoint of a tunnel", "machine", w.machine, "endpoint", endpoint, "error", err)
	}
	return err == nil
}

// tunnel returns the state of the tunnel. ok is false if there is none.
func (w *watch) tunnel() (t Tunnel, ok bool) {
	return findTunnel(w.device.recentTunnels(), w.machine)
}

// connect reports whether the machine is connected, or can be.
func (w *watch) connect() bool {
	if w.paths.Link(w.machine).Connected {
		return true
	}
	ctx, cancel := context.WithTimeout(w.ctx, connectWait)
	defer cancel()
	return w.paths.Connect(ctx, w.machine) == nil
}

// delay returns how long this end waits before it begins a handshake that the other end may begin too.
func (w *watch) delay(t Tunnel) time.Duration {
	if w.device.goesFirst(t.Peer) {
		return 0
	}
	return turn
}
