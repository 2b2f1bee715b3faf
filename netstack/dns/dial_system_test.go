//go:build system

package dns

import (
	"net"
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/linuxtest"
	"starling.dev/starling/netstack/service"
)

// A query from the machine would pass every Allow, and the tunnel of a pod's VPN client.
func TestAPodAsksItsOwnNameServersItself(t *testing.T) {
	w := linuxtest.New(t, 2)
	w.SetAliases("172.16.7.1", "172.16.7.2")
	client, server := w.Pods[0], w.Pods[1]

	var conn net.PacketConn
	linuxtest.Check(t, linux.In(server.Space, func() (err error) {
		conn, err = net.ListenPacket("udp", ":53")
		return err
	}))
	defer conn.Close()
	senders := make(chan netip.Addr, 1)
	go dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		senders <- w.RemoteAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		w.WriteMsg(new(dns.Msg).SetReply(q))
	}))

	for _, tt := range []struct{ alias, server, sender netip.Addr }{
		{netip.Addr{}, server.Address, client.Address},
		{client.IPv4, server.IPv4, client.IPv4},
	} {
		pod := service.Pod{ID: "1", Address: client.Address, Alias: tt.alias, Nameservers: []string{tt.server.String()}}
		d := service.NewDirectory()
		d.Update(service.Change{Pods: []service.Pod{pod}})
		s := newServer(t, func(c *Config) {
			c.Cluster, c.Directory, c.PodNamespace = w.Cluster, d, func(string) string { return client.Space }
		})

		// As in a peer, the server runs in the machine's namespace.
		linuxtest.Check(t, linux.In(w.Machine, func() error {
			_, err := s.forward(t.Context(), client.Address, question("example.com A"))
			return err
		}))
		if got := <-senders; got != tt.sender {
			t.Errorf("%s was asked by %s, want %s", tt.server, got, tt.sender)
		}
	}
}
