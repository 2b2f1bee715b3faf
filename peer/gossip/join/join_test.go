package join

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

func join(t *testing.T, n int, name string, token identity.Token, change func(*Config)) (Result, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testDeadline)
	defer cancel()
	cfg := Config{Token: token, Key: testKey(n), Name: name}
	if change != nil {
		change(&cfg)
	}
	return Join(ctx, cfg)
}

func TestJoin(t *testing.T) {
	b := &book{}
	s := startSponsor(t, 1, newCluster(t, "test", 1), b)
	r, err := join(t, 2, "second", s.invite(t, time.Now()), nil)
	if err != nil {
		t.Fatal(err)
	}
	if m, ok := r.Log.Snapshot().ByKey(publicKey(2)); !ok || m.Name != "second" || m.Removed {
		t.Errorf("the newcomer's log has it as %+v, %v", m, ok)
	}
	want := gossip.Known{ID: keyID(1), Addr: netip.AddrPortFrom(loopback.Addr(), 7946), StreamPort: 7947}
	want.Found = netip.MustParseAddrPort(s.addr()) // the sponsor names another port, as behind a router
	if r.Sponsor != keyID(1) || len(r.Known) != 1 || r.Known[0] != want || r.LocalAddr != loopback.Addr() {
		t.Errorf("joined through %s, know %v, from %s", r.Sponsor, r.Known, r.LocalAddr)
	}
	if r.Warning == "" {
		t.Error("the second machine is not warned")
	}
	// The sponsor now accepts frames from the new member.
	newcomer := startSponsor(t, 2, r.Log, b)
	if err := newcomer.Send(keyID(1), []byte("hello")); err != nil {
		t.Fatal(err)
	}
	select {
	case from := <-s.frames:
		if from != keyID(2) {
			t.Errorf("a frame of %s arrived", from)
		}
	case <-time.After(testDeadline):
		t.Error("the new member's frame does not arrive")
	}
}

func TestJoinThroughAnotherGoesToTheSponsor(t *testing.T) {
	b := &book{}
	first := startSponsor(t, 1, newCluster(t, "test", 1), b)
	r, err := join(t, 2, "second", first.invite(t, time.Now()), nil)
	if err != nil {
		t.Fatal(err)
	}
	token := first.invite(t, time.Now())
	token.Addresses = nil
	// The second machine has seen the grant, so it can name the sponsor.
	for _, raw := range first.log.Since(0) {
		if _, err := r.Log.Add(raw); err != nil {
			t.Fatal(err)
		}
	}
	second := startSponsor(t, 2, r.Log, b)
	r, err = join(t, 3, "third", token, func(c *Config) { c.Addr = second.addr() })
	if err != nil {
		t.Fatal(err)
	}
	if r.Sponsor != keyID(1) || r.SponsorAddr != first.addr() {
		t.Errorf("joined through %s at %s", r.Sponsor, r.SponsorAddr)
	}
}

func TestJoinReplacesASilentMachine(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	if _, err := join(t, 2, "second", s.invite(t, time.Now()), nil); err != nil {
		t.Fatal(err)
	}
	token := s.invite(t, time.Now())
	replace := func(c *Config) { c.Replace = true }
	if _, err := join(t, 3, "second", token, replace); identity.CodeOf(err) != api.NameTaken {
		t.Errorf("replace a machine that is not silent: %v", err)
	}
	s.mu.Lock()
	s.replace = &identity.Replacement{Cut: crdt.Heads{}}
	s.mu.Unlock()
	r, err := join(t, 3, "second", token, replace)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := r.Log.Snapshot().Admitted(publicKey(2)); ok {
		t.Error("the replaced machine's key is still admitted")
	}
	if _, ok := s.Admitted(publicKey(3)); !ok {
		t.Error("the replacement is no member")
	}
}

func TestJoinFailsWithACode(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	other := startSponsor(t, 9, newCluster(t, "other", 9), &book{})
	used := s.invite(t, time.Now())
	if _, err := join(t, 2, "second", used, nil); err != nil {
		t.Fatal(err)
	}
	unknown := s.invite(t, time.Now())
	unknown.Seed[0]++
	foreign := other.invite(t, time.Now())
	foreign.Addresses = []string{s.addr()}
	tests := []struct {
		name   string
		token  identity.Token
		change func(*Config)
		as     string
		want   string
	}{
		{"used", used, nil, "third", api.TokenUsed},
		{"unknown", unknown, nil, "third", api.TokenInvalid},
		{"foreign", foreign, nil, "third", api.WrongCluster},
		{"expired", s.invite(t, time.Now().Add(-2*time.Hour)), nil, "third", api.TokenExpired},
		{"name taken", s.invite(t, time.Now()), nil, "second", api.NameTaken},
		{"bad name", s.invite(t, time.Now()), nil, "Third!", api.Invalid},
		{"clock", s.invite(t, time.Now()), func(c *Config) {
			c.Now = func() time.Time { return time.Now().Add(6 * time.Minute) }
		}, "third", api.ClockSkew},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			before := s.log.Len()
			_, err := join(t, 3, tt.as, tt.token, tt.change)
			if got := identity.CodeOf(err); got != tt.want {
				t.Errorf("got %q (%v), want %q", got, err, tt.want)
			}
			if _, ok := s.Admitted(publicKey(3)); ok {
				t.Error("it was admitted all the same")
			}
			if s.log.Len() != before {
				t.Error("the refused join left something in the log")
			}
		})
	}
}

func TestTokenIsNotShownToAWrongCluster(t *testing.T) {
	asked := make(chan struct{}, 1)
	other := &sponsor{n: 9, log: newCluster(t, "other", 9)}
	b := &book{}
	door := Sponsor{Hello: other.hello, Where: b.lookup, Peers: other.peers, Log: slog.New(slog.DiscardHandler),
		Redeem: func(context.Context, identity.Redemption) (identity.JoinReply, error) {
			asked <- struct{}{}
			return identity.JoinReply{}, errors.New("unexpected")
		}}
	other.start(t, b, door.Serve)
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	token := s.invite(t, time.Now())
	token.Addresses = []string{other.addr()}
	if _, err := join(t, 3, "third", token, nil); identity.CodeOf(err) != api.WrongCluster {
		t.Errorf("got %v", err)
	}
	other.stop()
	if len(asked) != 0 {
		t.Error("the newcomer sent its request to a machine of another cluster")
	}
}

func TestJoinWhereNoPeerIs(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	token := s.invite(t, time.Now())
	closed := &sponsor{n: 5, log: newCluster(t, "closed", 5)}
	closed.start(t, &book{}, nil) // a peer that admits no newcomers
	tests := []struct{ name, addr, want string }{
		{"connection refused", deadPort(t), "connection refused by"},
		{"no TLS", echoServer(t), "is not a Starling peer"},
		{"closed door", closed.addr(), "refused the connection"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			token := token
			token.Addresses = []string{tt.addr}
			_, err := join(t, 3, "third", token, nil)
			if !errors.Is(err, ErrNoPeer) || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), tt.addr) {
				t.Errorf("got: %v", err)
			}
			// A wrong address does not keep the newcomer from reaching the sponsor.
			token.Addresses = []string{tt.addr, s.addr()}
			if _, err := join(t, 3, "third", token, nil); err != nil {
				t.Errorf("with the sponsor's address second: %v", err)
			}
		})
	}
}

// Silent connections, at any stage of the exchange, don't keep newcomers out, even if all come from
// the same host.
func TestJoinDespiteSilentConnections(t *testing.T) {
	s := startSponsor(t, 1, newCluster(t, "test", 1), &book{})
	conf, err := identity.JoinConfig(testKey(99))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 256 { // twice as many as the transport takes
		c, err := net.Dial("tcp", s.addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if i%2 == 0 {
			continue
		}
		if secure := tls.Client(c, conf); secure.Handshake() == nil {
			_, _ = readMessage(secure, identity.MaxHello) // and send no answer
		}
	}
	if _, err := join(t, 2, "second", s.invite(t, time.Now()), nil); err != nil {
		t.Error(err)
	}
}

func deadPort(t *testing.T) string {
	l, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// echoServer returns the address of a server that echoes its input and speaks no TLS.
func echoServer(t *testing.T) string {
	l, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return l.Addr().String()
}
