package join

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// Sponsor is the serving side of the join exchange. Use its Serve as
// [gossip.TransportConfig].Join. All fields but Refer are required.
type Sponsor struct {
	// Hello returns this machine's greeting for a newcomer; see [identity.Log.Hello].
	Hello func() (identity.Hello, error)
	// Redeem admits the newcomer and returns the welcome, or an error with the reason for
	// the refusal. The records of the admission are on disk before it returns. Serve fills
	// in the reply's Peers if they are empty.
	Redeem func(context.Context, identity.Redemption) (identity.JoinReply, error)
	// Peers lists members by stream address. The first is this machine, at the given local
	// address; see [gossip.Membership.Peers].
	Peers func(local netip.Addr) []identity.Peer
	// Where returns the stream addresses of another sponsor; see [gossip.Membership.StreamAddrs].
	Where func(crdt.MachineID) []string
	// Refer is told of a newcomer that holds the token of another sponsor, which may be spent; see [gossip.Paths.Refer].
	Refer func(ctx context.Context, r identity.Redemption, sponsor crdt.MachineID)
	Log   *slog.Logger
}

// Serve runs the join exchange with one newcomer.
func (s Sponsor) Serve(ctx context.Context, secure *tls.Conn) {
	if err := s.serve(ctx, secure); err != nil {
		s.Log.Info("a machine did not join", "from", secure.RemoteAddr().String(), "err", err)
	}
}

func (s Sponsor) serve(ctx context.Context, secure *tls.Conn) error {
	hello, err := s.Hello()
	if err != nil {
		return fmt.Errorf("greet a newcomer: %w", err)
	}
	if err := writeMessage(secure, hello.Bytes()); err != nil {
		return fmt.Errorf("greet a newcomer: %w", err)
	}
	redemption, err := readRedemption(secure)
	if err != nil {
		return fmt.Errorf("read a newcomer's request: %w", err)
	}
	reply, refused := s.Redeem(ctx, redemption)
	if refused != nil {
		reply = identity.JoinReply{Refusal: s.refusal(refused)}
		if reply.Refusal.Code == api.NotSponsor && s.Refer != nil {
			s.Refer(ctx, redemption, reply.Refusal.Sponsor)
		}
	} else if len(reply.Peers) == 0 {
		reply.Peers = s.Peers(localAddr(secure))
	}
	if err := answer(secure, reply); err != nil {
		return fmt.Errorf("answer %q: %w", redemption.Request.Name, err)
	}
	if refused != nil {
		return fmt.Errorf("refuse %q: %w", redemption.Request.Name, refused)
	}
	s.Log.Info("a machine joined", "machine", redemption.Request.Name, "from", secure.RemoteAddr().String())
	return nil
}

// refusal converts an error for the newcomer. A referral to another sponsor gets its
// addresses.
func (s Sponsor) refusal(err error) *identity.Refusal {
	r := *identity.RefusalFor(err)
	if r.Code == api.NotSponsor && len(r.Addresses) == 0 {
		r.Addresses = s.Where(r.Sponsor)
	}
	return &r
}

func readRedemption(secure *tls.Conn) (identity.Redemption, error) {
	raw, err := readMessage(secure, identity.MaxJoinRequest)
	if err != nil {
		return identity.Redemption{}, err
	}
	request, err := identity.ParseJoinRequest(raw)
	if err != nil {
		return identity.Redemption{}, err
	}
	state := secure.ConnectionState()
	key, err := identity.PeerKey(state)
	if err != nil {
		return identity.Redemption{}, err
	}
	binding, err := identity.ChannelBinding(state)
	if err != nil {
		return identity.Redemption{}, err
	}
	return identity.Redemption{Request: request, PeerKey: key, Binding: binding, Now: time.Now()}, nil
}

// answer writes the reply and waits until the newcomer closes the connection, so that
// closing it here does not truncate the reply.
func answer(secure *tls.Conn, reply identity.JoinReply) error {
	for _, page := range reply.Pages() {
		if err := writeMessage(secure, page.Bytes()); err != nil {
			return err
		}
	}
	if err := secure.CloseWrite(); err != nil {
		return err
	}
	if err := secure.SetReadDeadline(time.Now().Add(connectTimeout)); err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(secure, identity.MaxJoinRequest))
	return nil
}

// writeMessage writes a message of the join exchange: its length as a 32-bit big-endian
// integer, then the body.
func writeMessage(w io.Writer, body []byte) error {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(body)), uint32(len(body)))
	_, err := w.Write(append(b, body...))
	return err
}

func readMessage(r io.Reader, limit int) ([]byte, error) {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(header[:])
	if int64(size) > int64(limit) {
		return nil, fmt.Errorf("a message of %d bytes is over the limit of %d", size, limit)
	}
	body, err := io.ReadAll(io.LimitReader(r, int64(size))) // allocates memory as the bytes arrive
	if err == nil && len(body) < int(size) {
		err = io.ErrUnexpectedEOF
	}
	return body, err
}

// localAddr returns this machine's address on a connection.
func localAddr(secure *tls.Conn) netip.Addr {
	return secure.LocalAddr().(*net.TCPAddr).AddrPort().Addr().Unmap().WithZone("")
}
