package join

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

const testDeadline = time.Minute

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

func testKey(n int) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%032d", n))
}

func publicKey(n int) ed25519.PublicKey { return testKey(n).Public().(ed25519.PublicKey) }

func keyID(n int) crdt.MachineID { return identity.IDOf(publicKey(n)) }

// book holds the address of each machine of a test.
type book struct{ addrs sync.Map }

func (b *book) lookup(id crdt.MachineID) []string {
	if addr, ok := b.addrs.Load(id); ok {
		return []string{addr.(string)}
	}
	return nil
}

// sponsor is a member that admits newcomers. It has a transport, and the log that the core
// of a real peer would hold.
type sponsor struct {
	*gossip.Transport
	n      int
	frames chan crdt.MachineID // the sender of each frame
	stop   func()
	mu     sync.Mutex
	log    *identity.Log
	// replace, if set, allows replacements.
	replace *identity.Replacement
}

func newCluster(t *testing.T, name string, first int) *identity.Log {
	t.Helper()
	log, err := identity.Begin(identity.BeginConfig{
		Name: name, MachineName: "first", RootKey: testKey(1000 + first), MachineKey: testKey(first),
		Clock: identity.ClockAt(time.Now()),
	}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return log
}

func startSponsor(t *testing.T, n int, log *identity.Log, b *book) *sponsor {
	t.Helper()
	s := &sponsor{n: n, log: log}
	s.start(t, b, Sponsor{Hello: s.hello, Redeem: s.redeem, Peers: s.peers, Where: b.lookup, Log: slog.New(slog.DiscardHandler)}.Serve)
	return s
}

// start runs the transport. join may be nil.
func (s *sponsor) start(t *testing.T, b *book, join func(context.Context, *tls.Conn)) {
	t.Helper()
	s.frames = make(chan crdt.MachineID, 1)
	var err error
	s.Transport, err = gossip.NewTransport(gossip.TransportConfig{
		Key: testKey(s.n), Trust: s, Bind: loopback, Lookup: b.lookup, Join: join, Log: slog.New(slog.DiscardHandler),
		Handler: func(from crdt.MachineID, _ []byte) { s.frames <- from },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(s.stop)
	select {
	case <-s.Ready():
	case <-time.After(testDeadline):
		t.Fatal("the transport does not start")
	}
	b.addrs.Store(keyID(s.n), s.addr())
}

func (s *sponsor) Admitted(pub ed25519.PublicKey) (identity.Machine, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Snapshot().Admitted(pub)
}

func (s *sponsor) hello() (identity.Hello, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Hello(publicKey(s.n))
}

func (s *sponsor) redeem(_ context.Context, r identity.Redemption) (identity.JoinReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Replace = s.replace
	if _, err := s.log.Redeem(testKey(s.n), r); err != nil {
		return identity.JoinReply{}, err
	}
	return s.log.Welcome(nil), nil
}

func (s *sponsor) peers(local netip.Addr) []identity.Peer {
	return []identity.Peer{{Machine: keyID(s.n), Address: netip.AddrPortFrom(local, 7947).String()}}
}

func (s *sponsor) invite(t *testing.T, at time.Time) identity.Token {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	token, _, err := s.log.Invite(testKey(s.n), identity.Invitation{
		Sponsor: keyID(s.n), Addresses: []string{s.addr()}, Now: at, Life: time.Hour,
	}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func (s *sponsor) addr() string { return netip.AddrPortFrom(loopback.Addr(), s.Port()).String() }

func FuzzMessage(f *testing.F) {
	f.Add([]byte{0, 0, 0, 2, 1, 2}, 10)
	f.Add([]byte{0xff, 0, 0, 2}, 1<<26)
	f.Fuzz(func(t *testing.T, in []byte, limit int) {
		body, err := readMessage(bytes.NewReader(in), limit)
		if err == nil && (len(body) > limit || !bytes.HasPrefix(in[4:], body) || len(body) != int(binary.BigEndian.Uint32(in))) {
			t.Fatalf("read %x as %x with limit %d", in, body, limit)
		}
	})
}
