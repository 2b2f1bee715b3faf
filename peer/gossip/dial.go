package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/identity"
)

// connect opens a connection to a machine by any way that works. It checks that the other side is that machine, and is admitted.
func (t *Transport) connect(ctx context.Context, id crdt.MachineID, proto string) (*tls.Conn, error) {
	d := &dial{t: t, id: id, proto: proto}
	c, err := d.run(ctx)
	if err != nil {
		return nil, err
	}
	return c.(*tls.Conn), nil
}

// dial is the opening of one connection. There are three ways: this machine dials the other, the other calls back
// (callback.go), or a carrier joins the two (carriers.go).
type dial struct {
	t  *Transport
	id crdt.MachineID
	// proto is the protocol of the handshake. If it is empty, the result is a socket on which the machine awaits a handshake.
	proto string
	// uncarried excludes carriers, so that they form no chains.
	uncarried bool
	// directWithin limits the direct way, if it is not 0.
	directWithin time.Duration

	handshakes atomic.Int32 // running, on sockets that this machine has dialed
}

// usualWayFirst is the head start of a way that is expected to work. It covers a call back at a round trip of 200 ms.
const usualWayFirst = time.Second

// run returns the first connection. It is a *tls.Conn unless proto is empty.
func (d *dial) run(ctx context.Context) (net.Conn, error) {
	if err := d.allowed(); err != nil {
		return nil, fmt.Errorf("connect to %s: %w", d.id, err)
	}
	return race(ctx, d.ways())
}

func (d *dial) allowed() error {
	if d.t.cfg.Filter != nil && !d.t.cfg.Filter(d.id) {
		return errFiltered
	}
	if d.proto != identity.ALPNAPI && !d.t.Present() {
		return errors.New("this machine has withdrawn from the cluster")
	}
	return nil
}

// ways orders the ways. The direct one comes first, unless it has failed and the machine is still connected by another.
func (d *dial) ways() []attempt {
	frames := d.t.connOf(d.id)
	indirect := d.t.paths.routes.to(d.id).indirect || (frames != nil && !frames.carrier.IsZero())

	var others []attempt
	if frames != nil && frames.hasPaths.Load() && d.proto != identity.ALPNFrames {
		callBack := func(ctx context.Context) (net.Conn, error) { return d.calledBack(ctx, frames, indirect) }
		others = append(others, attempt{usualWayFirst, callBack})
	}
	if !d.uncarried {
		others = append(others, attempt{usualWayFirst, d.carried})
	}

	direct := attempt{usualWayFirst, d.direct}
	if indirect && frames != nil {
		return append(others, direct)
	}
	if len(others) > 0 {
		others[0].after = headStart
	}
	return append([]attempt{direct}, others...)
}

// errNoRoute replaces the error of a further address that says nothing about the machine: the local one lacks that IP family, or has
// last found it at the advertised address. A firewall at a public address would otherwise hide that the peer refuses connections.
var errNoRoute = errors.New("there is no route to the address")

func lacksFamily(err error) bool {
	return errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)
}

// direct dials all addresses of the machine.
func (d *dial) direct(ctx context.Context) (net.Conn, error) {
	if d.directWithin > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.directWithin)
		defer cancel()
	}

	last := d.t.paths.routes.to(d.id)
	addresses, advertised := last.order(d.t.cfg.Lookup(d.id))
	if len(addresses) == 0 {
		return nil, fmt.Errorf("connect to %s: %w", d.id, ErrUnknownMachine)
	}

	var attempts []attempt
	for _, address := range addresses {
		attempts = append(attempts, attempt{headStart, func(ctx context.Context) (net.Conn, error) {
			c, err := d.directAt(ctx, address, advertised)
			further := address != advertised && advertised != ""
			if err != nil && further && (last.address == advertised || lacksFamily(err)) {
				return nil, errNoRoute
			}
			if err != nil {
				return nil, fmt.Errorf("connect to %s at %s: %w", d.id, address, err)
			}
			return c, nil
		}})
	}
	return race(ctx, attempts)
}

func (d *dial) directAt(ctx context.Context, address, advertised string) (net.Conn, error) {
	secure, err := d.at(ctx, address)
	if err != nil {
		return nil, err
	}

	// A clone must not take the place of a machine that is carried. After a mere restart, the carried connection soon ends by itself.
	frames := d.t.connOf(d.id)
	if frames != nil && !frames.carrier.IsZero() && frames.instance != identity.PeerInstance(secure.ConnectionState()) {
		secure.Close()
		return nil, errors.New("a clone of the machine answers there")
	}
	d.t.paths.dialed(d.id, address, advertised)

	if d.proto == "" {
		return requestPassage(ctx, secure, passageRequest{kind: passageEnter})
	}
	return secure, nil
}

// at dials one address, and makes the handshake.
func (d *dial) at(ctx context.Context, address string) (*tls.Conn, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	socket, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}

	d.handshakes.Add(1)
	defer d.handshakes.Add(-1)
	began := time.Now()
	secure, err := d.handshake(ctx, socket, crdt.MachineID{})
	return secure, d.t.paths.noteStall(d.id, began, err)
}

// handshake authenticates both ends of a socket. It closes the socket if that fails.
func (d *dial) handshake(ctx context.Context, socket net.Conn, via crdt.MachineID) (*tls.Conn, error) {
	proto := d.proto
	if proto == "" {
		proto = identity.ALPNPassage
	}

	secure := tls.Client(d.t.raw(socket, via), d.t.tls.clientOf(d.id, proto))
	if err := secure.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, err
	}
	if _, ok := d.t.admit(secure); !ok {
		secure.Close()
		return nil, errors.New("the machine is no longer admitted, or has too many open connections")
	}
	return secure, nil
}

// over completes a connection on a socket that was called back or is carried.
func (d *dial) over(ctx context.Context, socket net.Conn, via crdt.MachineID) (net.Conn, error) {
	if d.proto != "" {
		secure, err := d.handshake(ctx, socket, via)
		if err != nil {
			return nil, err
		}
		socket = secure
	}

	d.t.paths.detoured(d.id)
	return socket, nil
}

// yieldToDirect waits a while if a direct handshake runs. The machine is then probably busy or far, and further handshakes would
// not help. But another host may have its address and say nothing, or large packets may get lost.
func (d *dial) yieldToDirect(ctx context.Context) error {
	const poll = 20 * time.Millisecond
	if d.t.paths.routes.to(d.id).indirect {
		return ctx.Err()
	}

	for waited := time.Duration(0); waited < usualWayFirst && d.handshakes.Load() > 0 && ctx.Err() == nil; waited += poll {
		syncs.After(ctx, poll)
	}
	return ctx.Err()
}

// calledBack asks the machine to dial this one. Unless that is the usual way, it waits no longer than for a direct dial.
func (d *dial) calledBack(ctx context.Context, frames *conn, usual bool) (net.Conn, error) {
	if !usual {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, connectTimeout)
		defer cancel()
	}

	var socket net.Conn
	err := d.yieldToDirect(ctx)
	if err == nil {
		socket, err = d.t.paths.calls.request(ctx, frames)
	}
	if err == nil {
		socket, err = d.over(ctx, socket, d.id)
	}
	if err != nil {
		return nil, fmt.Errorf("ask %s to call back: %w", d.id, err)
	}
	return socket, nil
}

// carried connects through the carrier that offers itself first.
func (d *dial) carried(ctx context.Context) (net.Conn, error) {
	carriers := &d.t.paths.carriers
	carrier, err := carriers.find(ctx, d.id)
	if err != nil {
		return nil, err
	}

	if err := d.yieldToDirect(ctx); err != nil {
		return nil, fmt.Errorf("connect to %s through %s: %w", d.id, carrier, err)
	}

	began := time.Now()
	socket, err := carriers.open(ctx, carrier, d.id)
	if err == nil {
		socket, err = d.over(ctx, socket, carrier)
	}
	if err != nil {
		if ctx.Err() == nil || time.Since(began) > fairTime { // else another way has won, or the caller was in a hurry
			carriers.blame(carrier, d.id)
		}
		return nil, fmt.Errorf("connect to %s through %s: %w", d.id, carrier, err)
	}
	return socket, nil
}
