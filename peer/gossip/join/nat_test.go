package join

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// nowhere is an address that refuses connections.
const nowhere = "127.0.0.1:1"

// homeAndFront returns a sponsor that can't be dialed, a machine in front of it, and a token of the sponsor that names only that one.
func homeAndFront(t *testing.T) (home, front *sponsor, token identity.Token) {
	homes, fronts := &book{}, &book{}
	home = startSponsor(t, 1, newCluster(t, "test", 1), homes)
	first := home.invite(t, time.Now())
	token = home.invite(t, time.Now())
	joined, err := join(t, 2, "front", first, nil)
	if err != nil {
		t.Fatal(err)
	}

	front = &sponsor{n: 2, log: joined.Log}
	refer := func(_ context.Context, r identity.Redemption, sponsor crdt.MachineID) {
		gossip.PathsOf(front.Transport).Refer(r, sponsor)
	}
	front.start(t, fronts, Sponsor{
		Hello: front.hello, Redeem: front.redeem, Peers: front.peers, Where: fronts.lookup, Refer: refer, Log: slog.New(slog.DiscardHandler),
	}.Serve)
	fronts.addrs.Store(keyID(1), nowhere)
	homes.addrs.Store(keyID(2), front.addr())
	if _, err := home.Ping(t.Context(), keyID(2)); err != nil {
		t.Fatal(err)
	}
	if _, err := front.Ping(t.Context(), keyID(1)); err != nil { // it has then read the sponsor's first frame
		t.Fatal(err)
	}

	token.Addresses = []string{nowhere, front.addr()}
	return home, front, token
}

func TestNewcomerIsPassedOnToSponsorBehindNAT(t *testing.T) {
	_, front, token := homeAndFront(t)

	r, err := join(t, 3, "other-home", token, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := r.Log.Snapshot().Admitted(publicKey(3)); !ok || r.Sponsor != keyID(1) {
		t.Errorf("admitted: %v, by %s", ok, r.Sponsor)
	}
	if !slices.ContainsFunc(r.Known, func(row gossip.Known) bool { return row.ID == keyID(2) && row.Found.String() == front.addr() }) {
		t.Errorf("it will look for the front at %+v", r.Known)
	}
}

func TestStrangerIsNotPassedOn(t *testing.T) {
	_, front, token := homeAndFront(t)
	token.Seed[0]++
	if _, err := join(t, 3, "stranger", token, nil); err == nil {
		t.Fatal("joined with a wrong token")
	}

	conf, err := identity.JoinConfig(testKey(3))
	if err != nil {
		t.Fatal(err)
	}
	conf.ServerName = gossip.SponsorName
	secure, err := tls.Dial("tcp", front.addr(), conf)
	if err != nil {
		t.Fatal(err)
	}
	if socket, err := gossip.AwaitSponsor(t.Context(), secure); err == nil {
		socket.Close()
		t.Error("it was passed on")
	}
}

func freePort(t *testing.T) netip.AddrPort {
	l, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).AddrPort()
}

// keepCalling calls an address until a newcomer has answered.
func (s *sponsor) keepCalling(ctx context.Context, at netip.AddrPort) (row gossip.Known) {
	for syncs.After(ctx, 10*time.Millisecond) {
		if row, err := gossip.PathsOf(s.Transport).CallNewcomer(ctx, at.String()); err == nil {
			return row
		}
	}
	return row
}

func TestSponsorCallsNewcomerThatCanDialNobody(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	stranger := startSponsor(t, 7, newCluster(t, "other", 7), &book{})
	token, at := s.invite(t, time.Now()), freePort(t)
	token.Addresses = []string{nowhere}

	called := make(chan gossip.Known, 1)
	go func() {
		stranger.keepCalling(t.Context(), at) // another cluster's call does not end the wait
		called <- s.keepCalling(t.Context(), at)
	}()
	r, err := join(t, 2, "rented", token, func(c *Config) { c.Wait, c.Listen = testDeadline, at })
	if err != nil || r.Sponsor != keyID(1) {
		t.Fatalf("joined through %s: %v", r.Sponsor, err)
	}
	if row := <-called; row.ID != keyID(2) || row.Addr.Addr() != at.Addr() || row.StreamPort != at.Port() || row.Found != at {
		t.Errorf("the sponsor will look for it at %+v", row)
	}
	if r.Known[0].Found.IsValid() {
		t.Errorf("it will dial %s, the source of the call", r.Known[0].Found)
	}
}

func TestNewcomerSaysThatNobodyCalled(t *testing.T) {
	token := startSponsor(t, 1, newCluster(t, "test", 1), &book{}).invite(t, time.Now())
	token.Addresses = []string{nowhere}

	_, err := join(t, 2, "rented", token, func(c *Config) { c.Wait, c.Listen = time.Millisecond, freePort(t) })
	if !errors.Is(err, ErrNoPeer) || !strings.Contains(err.Error(), "did not call") {
		t.Errorf("got %v", err)
	}
}

func TestSilentStrangerDoesNotKeepTheSponsorOut(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	token, at := s.invite(t, time.Now()), freePort(t)
	token.Addresses = []string{nowhere}

	greeted := make(chan struct{})
	stranger := &sponsor{n: 7, log: newCluster(t, "other", 7)}
	stranger.start(t, &book{}, func(ctx context.Context, _ *tls.Conn) {
		close(greeted)
		<-ctx.Done()
	})
	go stranger.keepCalling(t.Context(), at)
	go func() {
		<-greeted
		s.keepCalling(t.Context(), at)
	}()

	if _, err := join(t, 2, "rented", token, func(c *Config) { c.Wait, c.Listen = joinTime-time.Second, at }); err != nil {
		t.Error(err)
	}
}

func TestOnlyUnspentTokenIsWorthPassingOn(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	now := time.Now()
	token := s.invite(t, now)
	unspent := func(by ed25519.PublicKey, at time.Time) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return identity.Unspent(s.log, token.Key().Public().(ed25519.PublicKey), by, at)
	}

	if !unspent(nil, now) || unspent(nil, now.Add(2*time.Hour)) {
		t.Error("a new token is not valid for just an hour")
	}
	if _, err := join(t, 2, "second", token, nil); err != nil {
		t.Fatal(err)
	}
	if unspent(nil, now) || unspent(publicKey(3), now) || !unspent(publicKey(2), now) {
		t.Error("a used token is not valid for just its machine")
	}
}

func TestNewcomerNamesAStalledHandshake(t *testing.T) {
	hung, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()

	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err = Join(ctx, Config{Addr: hung.Addr().String(), Key: testKey(2), Name: "home"})
	if !errors.Is(err, ErrNoPeer) || !strings.Contains(err.Error(), "MSS") {
		t.Errorf("got %v", err)
	}
}
