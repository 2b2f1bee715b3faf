//go:build system

package daemon

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/home"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/gossip/join"
	"starling.dev/starling/peer/identity"
)

// liveTrust follows a log that grows.
type liveTrust struct {
	mu  sync.Mutex
	log *identity.Log
}

func (l *liveTrust) Admitted(key ed25519.PublicKey) (identity.Machine, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Snapshot().Admitted(key)
}

// founder is the first machine of a cluster, without a peer.
type founder struct {
	*home.Home
	trust *liveTrust
}

func newFounder(t *testing.T) founder {
	h, _, err := home.Open(Config{Data: t.TempDir(), Name: "front", Logger: slog.New(slog.DiscardHandler)}.withDefaults().home())
	if err == nil {
		err = errors.Join(h.Found(), h.Store.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return founder{h, &liveTrust{log: h.Log}}
}

// listen serves the founder's streams at a new address, which it returns.
func (f founder) listen(t *testing.T) string {
	quiet := slog.New(slog.DiscardHandler)
	sponsor := join.Sponsor{
		Hello: func() (identity.Hello, error) { return f.Log.Hello(f.Public()) },
		Redeem: func(_ context.Context, r identity.Redemption) (identity.JoinReply, error) {
			f.trust.mu.Lock()
			defer f.trust.mu.Unlock()
			if _, err := f.Log.Redeem(f.Key, r); err != nil {
				return identity.JoinReply{}, err
			}
			return f.Log.Welcome(nil), nil
		},
		Peers: func(netip.Addr) []identity.Peer { return []identity.Peer{{Machine: f.ID(), Address: "127.0.0.1:1"}} },
		Log:   quiet,
	}
	transport, err := gossip.NewTransport(gossip.TransportConfig{
		Key: f.Key, Trust: f.trust, Bind: netip.MustParseAddrPort("127.0.0.1:0"), Join: sponsor.Serve, Log: quiet,
		Lookup: func(crdt.MachineID) []string { return nil }, Handler: func(crdt.MachineID, []byte) {},
	})
	if err == nil {
		err = transport.Listen()
	}
	if err != nil {
		t.Fatal(err)
	}
	go transport.Run(t.Context())
	return fmt.Sprint("127.0.0.1:", transport.Port())
}

func TestMemberIsToldTheNewAddressOfAnother(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("joining needs root")
	}
	front, cfg := newFounder(t), Config{Data: t.TempDir(), Name: "home", Logger: slog.New(slog.DiscardHandler)}.withDefaults()
	old, moved := front.listen(t), front.listen(t)
	if _, err := Rejoin(t.Context(), cfg, moved); !errors.Is(err, ErrNoToken) {
		t.Errorf("before joining: %v", err)
	}

	invitation := identity.Invitation{Sponsor: front.ID(), Addresses: []string{old}, Now: time.Now(), Life: time.Hour}
	token, _, err := front.Log.Invite(front.Key, invitation, rand.Reader)
	if err == nil {
		_, err = Join(t.Context(), cfg, JoinRequest{Token: token.String()})
	}
	if err != nil {
		t.Fatal(err)
	}

	if name, err := Rejoin(t.Context(), cfg, moved); err != nil || name != "front" {
		t.Errorf("found %q: %v", name, err)
	}
	if _, err := Rejoin(t.Context(), cfg, newFounder(t).listen(t)); err == nil || !strings.Contains(err.Error(), "does not know") {
		t.Errorf("at a machine of another cluster: %v", err)
	}

	h, _, err := home.Open(cfg.home())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Store.Close()
	if rows := h.Peers().Known(); len(rows) != 1 || rows[0].ID != front.ID() || rows[0].Found.String() != moved {
		t.Errorf("the peer will start with %+v", rows)
	}
	if _, err := Rejoin(t.Context(), cfg, moved); api.CodeOf(err) != api.DataDirInUse || !strings.Contains(err.Error(), "systemctl stop") {
		t.Errorf("while the peer runs: %v", err)
	}
}
