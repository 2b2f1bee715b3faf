package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/netutil"
)

// The protocol "starling-passage/1" prepares a socket for a further handshake. After mutual TLS, the dialer sends one
// passageRequest. Once that is granted, both sides drop their TLS session and use the bare socket. Each side waits for the
// other's last message before the socket changes hands, so TLS never reads ahead into the next handshake.

// passageRequest is the only message of the dialer, in big-endian order.
type passageRequest struct {
	kind   passageKind
	nonce  uint64         // for passageAnswer
	target crdt.MachineID // for passageCarry
}

type passageKind uint8

const (
	// passageAnswer answers a frameCall. There is no reply: the receiver begins the next handshake.
	passageAnswer passageKind = 1
	// passageEnter asks the receiver to treat the socket as a new connection. The reply is passageGranted.
	passageEnter passageKind = 2
	// passageCarry asks the receiver to splice the socket with one that the target treats as a new connection. The reply is
	// passageGranted.
	passageCarry passageKind = 3

	passageGranted = 1
	passageSize    = 1 + 8 + len(crdt.MachineID{})
)

const (
	// maxCarried bounds the connections that one machine carries. Each takes two sockets and 64 KiB. Two machines need about
	// three. Beyond the limit, the machine that has asked for the most loses a quiet one.
	maxCarried = 2048
	// carriedIdle ends a carried connection on which nothing passes. All protocols send something far more often.
	carriedIdle = 10 * time.Minute
)

func (r passageRequest) encode() []byte {
	return append(binary.BigEndian.AppendUint64([]byte{byte(r.kind)}, r.nonce), r.target[:]...)
}

func readPassageRequest(in io.Reader) (passageRequest, error) {
	var b [passageSize]byte
	if _, err := io.ReadFull(in, b[:]); err != nil {
		return passageRequest{}, err
	}
	return passageRequest{kind: passageKind(b[0]), nonce: binary.BigEndian.Uint64(b[1:]), target: crdt.MachineID(b[9:])}, nil
}

// requestPassage sends a request, and returns the bare socket once it is granted. It closes the connection if that fails.
func requestPassage(ctx context.Context, secure *tls.Conn, r passageRequest) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { secure.NetConn().Close() })
	_, err := secure.Write(r.encode())
	if err == nil && r.kind != passageAnswer {
		err = awaitGrant(secure)
	}

	if !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		secure.Close()
		return nil, err
	}
	return bare(secure), nil
}

func awaitGrant(secure *tls.Conn) error {
	var reply [1]byte
	_, err := io.ReadFull(secure, reply[:])
	if errors.Is(err, io.EOF) || (err == nil && reply[0] != passageGranted) {
		return errors.New("the machine refuses, or can't get through")
	}
	return err
}

// bare drops a TLS session without a word to the other side, and returns its socket.
func bare(secure *tls.Conn) net.Conn { return secure.NetConn().(*rawConn).release() }

// passages serves the requests of other machines.
type passages struct {
	t       *Transport
	carried splicer
	// keys holds the ed25519.PublicKey of each machine with which a passage was made, by crdt.MachineID.
	keys sync.Map
}

// admits reports whether the machine at the other end of a socket still belongs to the cluster; see [rawConn] for via.
func (p *passages) admits(via crdt.MachineID) bool {
	key, known := p.keys.Load(via)
	if !known {
		return via.IsZero()
	}
	_, admitted := p.t.cfg.Trust.Admitted(key.(ed25519.PublicKey))
	return admitted
}

func newPassages(t *Transport) passages {
	return passages{t: t, carried: splicer{places: netutil.NewLobby(maxCarried), idle: carriedIdle}}
}

// serve answers the request on a member's connection, and owns the connection.
func (p *passages) serve(ctx context.Context, secure *tls.Conn, from crdt.MachineID) {
	_ = secure.SetDeadline(time.Now().Add(p.t.cfg.Timing.Dial))
	r, err := readPassageRequest(secure)
	via := viaOf(secure)

	// A socket changes hands a bounded number of times, and is carried only once.
	switch {
	case err != nil:
		secure.Close()
	case r.kind == passageAnswer && via.IsZero():
		_ = secure.SetDeadline(time.Time{})
		p.t.paths.calls.answered(from, r.nonce, bare(secure))
	case r.kind == passageEnter && via.IsZero():
		if socket, ok := grant(secure); ok {
			p.t.greet(ctx, p.t.newGuest(socket, from))
		}
	case r.kind == passageCarry && CarrierOf(secure).IsZero() && r.target != from && r.target != p.t.self:
		source := standIn(from).Addr() // machines behind one NAT share their real address
		p.join(ctx, secure, source, &dial{t: p.t, id: r.target, uncarried: true})
	default:
		secure.Close()
	}
}

// grant tells the dialer that its request is granted, and returns the bare socket. It closes the connection if that fails.
func grant(secure *tls.Conn) (socket net.Conn, ok bool) {
	if _, err := secure.Write([]byte{passageGranted}); err != nil {
		secure.Close()
		return nil, false
	}
	_ = secure.SetDeadline(time.Time{})
	return bare(secure), true
}

// join splices the socket of a connection with one that a dial opens. The dial authenticates its machine, so no request can make
// this one connect to anything but a member's port for streams. The limit of carried connections counts by source.
func (p *passages) join(ctx context.Context, secure *tls.Conn, source netip.Addr, onward *dial) {
	opening, cancel := context.WithTimeout(ctx, p.t.cfg.Timing.Dial)
	far, err := onward.run(opening)
	cancel()
	if err != nil {
		p.t.cfg.Log.Debug("carry a connection", "from", secure.RemoteAddr().String(), "to", onward.id.String(), "err", err)
		secure.Close()
		return
	}

	near, ok := grant(secure)
	if !ok {
		far.Close()
		return
	}
	p.carried.splice(ctx, source, near, far)
}
