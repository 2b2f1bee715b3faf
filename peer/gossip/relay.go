package gossip

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// A machine that must not serve people passes their connections on. It copies the TCP stream from the first byte, so TLS runs between
// the person and the other machine, and this one can't read it.

const (
	// maxRelayed bounds the connections that are passed on. Beyond it, the source that has the most loses a quiet one.
	maxRelayed = 512
	// relayIdle ends a connection on which nothing has passed in either direction. Clients ping each minute.
	relayIdle = 10 * time.Minute
)

// relay passes people's connections on.
type relay struct {
	t *Transport
	splicer
}

// take passes a connection on if it should, and returns nil when that has ended. Otherwise it returns a connection that this machine
// must serve, which repeats the bytes that were read.
func (r *relay) take(ctx context.Context, g *guest) net.Conn {
	if r.t.cfg.Relay == nil {
		return g
	}
	machines, on := r.t.cfg.Relay()
	if !on {
		return g
	}

	hello, protocols := peekHello(ctx, g, r.t.cfg.Timing.Dial)
	if protocols == nil {
		g.Close()
		return nil
	}
	if !slices.Contains(protocols, identity.ALPNUser) {
		return replay(g, hello)
	}

	far := r.find(ctx, machines, hello)
	if far == nil {
		return replay(g, hello)
	}
	g.leave()
	r.splice(ctx, addrOf(g.RemoteAddr()), g, far)
	return nil
}

// peekHello reads a ClientHello without answering. It returns the bytes read, and the offered protocols, or nil if there are none.
func peekHello(ctx context.Context, c net.Conn, patience time.Duration) (raw []byte, protocols []string) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	var read bytes.Buffer
	config := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		protocols = hello.SupportedProtos
		return nil, errors.ErrUnsupported // ends the handshake
	}}
	_ = tls.Server(redirected{c, io.TeeReader(c, &read), io.Discard}, config).HandshakeContext(ctx)

	return read.Bytes(), protocols
}

// redirected is a connection that reads and writes elsewhere.
type redirected struct {
	net.Conn
	in  io.Reader
	out io.Writer
}

func (c redirected) Read(b []byte) (int, error)  { return c.in.Read(b) }
func (c redirected) Write(b []byte) (int, error) { return c.out.Write(b) }

// replay returns a connection that delivers some bytes before those of c.
func replay(c net.Conn, first []byte) net.Conn {
	return redirected{c, io.MultiReader(bytes.NewReader(first), c), c}
}

// find sends a ClientHello to the machines in order, and overlaps slow attempts. It returns the first connection with an answer, or nil.
func (r *relay) find(ctx context.Context, machines []crdt.MachineID, hello []byte) net.Conn {
	// A stale address may cost connectTimeout before the dial begins. People's programs wait for 10 seconds.
	ctx, cancel := context.WithTimeout(ctx, connectTimeout+r.t.cfg.Timing.Dial)
	defer cancel()

	var attempts []attempt
	for _, id := range machines {
		attempts = append(attempts, attempt{headStart, func(ctx context.Context) (net.Conn, error) {
			if c := r.offer(ctx, id, hello); c != nil {
				return c, nil
			}
			return nil, errors.New("no answer")
		}})
	}

	c, _ := race(ctx, attempts) // without an answer, this machine serves the connection
	return c
}

// offer returns a connection on which a machine has begun to answer a ClientHello, or nil. Gossip can forge addresses, so it dials
// only one at which mutual TLS has found the machine.
func (r *relay) offer(ctx context.Context, id crdt.MachineID, hello []byte) net.Conn {
	last := r.t.paths.routes.to(id)
	if last.address != "" && !last.indirect {
		soon, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		if c := offerAt(soon, last.address, hello); c != nil {
			return c
		}
	}

	if !last.indirect {
		verified, err := r.t.DialGossip(ctx, id)
		if err != nil {
			return nil
		}
		verified.Close()
		if viaOf(verified).IsZero() {
			return offerAt(ctx, verified.RemoteAddr().String(), hello)
		}
	}

	passage := &dial{t: r.t, id: id}
	c, err := passage.run(ctx)
	if err != nil {
		return nil
	}
	return offerOn(ctx, c, hello)
}

func offerAt(ctx context.Context, address string, hello []byte) net.Conn {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	return offerOn(ctx, c, hello)
}

func offerOn(ctx context.Context, c net.Conn, hello []byte) net.Conn {
	stop := context.AfterFunc(ctx, func() { c.Close() })
	first := make([]byte, 1)
	_, err := c.Write(hello)
	if err == nil {
		_, err = io.ReadFull(c, first)
	}
	if !stop() || err != nil {
		c.Close()
		return nil
	}
	return replay(c, first)
}
