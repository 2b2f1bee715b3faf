//go:build system

package standby

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/service"
)

const patience = time.Minute

// machine has a standby, and any number of peers in turn.
type machine struct {
	t   *testing.T
	cfg Config
}

func newMachine(t *testing.T) *machine {
	free, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()

	dir, loaded := t.TempDir(), make(chan struct{})
	close(loaded)
	m := &machine{t, Config{
		Settings: Settings{
			Address: netip.MustParseAddrPort(free.Addr().String()), API: filepath.Join(dir, "api"),
			Cluster: netip.MustParsePrefix("fd00::/48"), NAT64: netip.MustParsePrefix("64:ff9b:1::/96"),
		},
		Socket: filepath.Join(dir, "names"), Loaded: loaded, Log: slog.New(slog.DiscardHandler),
	}}
	m.start(func(ctx context.Context) { Run(ctx, m.cfg.Socket) })
	return m
}

func (m *machine) start(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	m.t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// webAt returns the service web, with one pod.
func webAt(address string) service.Change {
	return service.Change{
		Synced:   true,
		Services: []service.Spec{{Key: api.Key{Kind: "Service", Namespace: "shop", Name: "web"}}},
		Pods:     []service.Pod{{Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "a"}, Address: netip.MustParseAddr(address), Serving: true}},
	}
}

func (m *machine) newPeer(web string) *Primary {
	cfg := m.cfg
	cfg.Directory = service.NewDirectory()
	cfg.Directory.Update(webAt(web))
	p, err := NewPrimary(cfg)
	if err != nil {
		m.t.Fatal(err)
	}
	return p
}

// startPeer returns once the peer answers, and the standby has found it.
func (m *machine) startPeer(web string) (p *Primary, stop func()) {
	p = m.newPeer(web)
	stop = m.start(func(ctx context.Context) { _ = p.Run(ctx) })
	m.until("the peer answers", func() bool { return !p.feed.isEmpty() && m.lookUp("udp") == web })
	return p, stop
}

func (m *machine) until(what string, holds func() bool) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	for !holds() {
		if !syncs.After(ctx, 10*time.Millisecond) {
			m.t.Fatalf("gave up waiting until %s", what)
		}
	}
}

// lookUp sends one query, and returns the address of web or the failure.
func (m *machine) lookUp(network string) string {
	client := dns.Client{Net: network, Timeout: patience}
	answer, _, err := client.Exchange(new(dns.Msg).SetQuestion("web.shop.svc.cluster.", dns.TypeAAAA), m.cfg.Address.String())
	if err != nil {
		return err.Error()
	}
	if len(answer.Answer) != 1 {
		return answer.String()
	}
	return answer.Answer[0].(*dns.AAAA).AAAA.String()
}

func TestTheLastStateOutlivesThePeer(t *testing.T) {
	m := newMachine(t)
	p, stop := m.startPeer("fd00::1")
	p.cfg.Directory.Update(webAt("fd00::2"))
	p.Changed()
	stop()

	for _, network := range []string{"udp", "tcp"} {
		m.until("the standby answers by "+network, func() bool { return m.lookUp(network) == "fd00::2" })
	}
}

func TestNoQueryIsLostWhilePeersComeAndGo(t *testing.T) {
	m := newMachine(t)
	_, stop := m.startPeer("fd00::1")
	stopClient := m.start(func(ctx context.Context) {
		for ctx.Err() == nil {
			if got := m.lookUp("udp"); net.ParseIP(got) == nil {
				t.Errorf("a query has failed: %s", got)
				return
			}
		}
	})
	defer stopClient()

	for _, web := range []string{"fd00::2", "fd00::3", "fd00::4"} {
		stop()
		_, stop = m.startPeer(web)
	}
}

func TestTheStandbyAnswersForAPeerThatHangs(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	p := m.newPeer("fd00::1")
	sockets, err := listen(t.Context(), p.Server)
	if err != nil {
		t.Fatal(err)
	}
	defer sockets.close()
	defer p.feed.hangUp()

	m.start(func(ctx context.Context) { _ = p.accept(ctx) })
	<-p.changed
	if err := p.feed.update(p.cfg, sockets); err != nil {
		t.Fatal(err)
	}
	if got := m.lookUp("udp"); got != "fd00::1" {
		t.Errorf("got %s", got)
	}
}

func TestAnEarlierReleaseGetsThePort(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	p, stop := m.startPeer("fd00::1")
	stop()
	isFree := func() bool {
		sockets, err := listen(t.Context(), p.Server)
		sockets.close()
		return err == nil
	}
	if isFree() {
		t.Fatal("the standby does not have the port")
	}

	commands, err := net.Listen("unix", m.cfg.API)
	if err != nil {
		t.Fatal(err)
	}
	defer commands.Close()
	m.until("the port is free", isFree)
}
