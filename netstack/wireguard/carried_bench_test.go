//go:build system

package wireguard

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/identity"
)

// BenchmarkCarried measures one TCP stream through a direct tunnel, and through one that a third machine carries. The two take turns,
// and each figure is a median. The carried one uses three real transports on the loopback link, and all share the computer's CPUs.
func BenchmarkCarried(b *testing.B) {
	const rounds = 9
	x, y := space(b, "a"), space(b, "b")
	connect(b, x, "lan", "10.0.0.1/24", y, "lan", "10.0.0.2/24")
	near, nearPeer := newMachine(b, 1, x, "10.0.0.1"), newMachine(b, 2, y, "10.0.0.2")
	near.meet(nearPeer)
	nearPeer.meet(near)
	far, farPeer := carriedPair(b)

	ways := []struct {
		name       string
		from, to   *machine
		port       int
		rates, cpu []float64
	}{{name: "direct", from: near, to: nearPeer}, {name: "carried", from: far, to: farPeer}}
	for i, w := range ways {
		until(b, "the tunnel works: "+w.name, func() bool { return w.from.reaches(w.to) })
		ways[i].port = w.to.sink()
	}
	for range rounds {
		for i, w := range ways {
			rate, cpu := w.from.stream(net.JoinHostPort(w.to.inside.String(), fmt.Sprint(w.port)))
			ways[i].rates, ways[i].cpu = append(w.rates, rate), append(w.cpu, cpu)
		}
	}

	for _, w := range ways {
		b.Run(w.name, func(b *testing.B) {
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(w.rates), "Gbit/s")
			b.ReportMetric(median(w.cpu), "Gbit/cpu-s")
			if w.name != "direct" {
				b.ReportMetric(median(w.rates)/median(ways[0].rates), "x-tunnel")
				b.ReportMetric(median(w.cpu)/median(ways[0].cpu), "x-tunnel-cpu")
			}
		})
	}
}

// carriedPair returns two machines without any link, whose tunnel a third one carries.
func carriedPair(b *testing.B) (m, o *machine) {
	carrier := startTransport(b, nil)
	m, o = newMachine(b, 3, space(b, "m"), "192.168.1.2"), newMachine(b, 4, space(b, "o"), "192.168.1.2")
	ends := [2]*transport{startTransport(b, carrier), startTransport(b, carrier)}

	for i, pair := range [][2]*machine{{m, o}, {o, m}} {
		paths := transportPaths{gossip.PathsOf(ends[i].Transport), ends[1-i].id}
		pair[0].paths = paths
		pair[0].restart(pair[1])

		device := pair[0].device
		go func() {
			for {
				conn, err := paths.TunnelListener().Accept()
				if err != nil {
					return
				}
				device.Accept(pair[1].name, conn, gossip.CarrierOf(conn).String())
			}
		}()
	}
	awaitCarrier(b, m, o, carrier.id.String())
	return m, o
}

type transport struct {
	*gossip.Transport
	id crdt.MachineID
}

// startTransport starts a transport that can dial only the carrier, and connects them. The carrier may be nil.
func startTransport(b *testing.B, carrier *transport) *transport {
	public, private, err := ed25519.GenerateKey(nil)
	check(b, err)
	t := &transport{id: identity.IDOf(public)}
	t.Transport, err = gossip.NewTransport(gossip.TransportConfig{
		Key: private, Trust: everyone{}, Bind: netip.MustParseAddrPort("127.0.0.1:0"),
		Handler: func(crdt.MachineID, []byte) {}, Log: slog.New(slog.DiscardHandler),
		Lookup: func(id crdt.MachineID) []string {
			if carrier == nil || id != carrier.id {
				return nil
			}
			return []string{fmt.Sprintf("127.0.0.1:%d", carrier.Port())}
		},
	})
	check(b, err)
	check(b, t.Listen())

	var running sync.WaitGroup
	running.Go(func() { _ = t.Run(b.Context()) })
	b.Cleanup(running.Wait)
	if carrier != nil {
		t.SetPeers([]crdt.MachineID{carrier.id})
		_, err = t.Ping(b.Context(), carrier.id)
		check(b, err)
	}
	return t
}

type everyone struct{}

func (everyone) Admitted(key ed25519.PublicKey) (identity.Machine, bool) {
	return identity.Machine{ID: identity.IDOf(key)}, true
}

// transportPaths leads to one other machine, through a carrier.
type transportPaths struct {
	*gossip.Paths
	other crdt.MachineID
}

func (transportPaths) Link(string) Link { return carried }

func (transportPaths) Connect(context.Context, string) error { return nil }

func (p transportPaths) Dial(ctx context.Context, _ string) (net.Conn, string, error) {
	conn, err := p.DialTunnel(ctx, p.other)
	return conn, gossip.CarrierOf(conn).String(), err
}
