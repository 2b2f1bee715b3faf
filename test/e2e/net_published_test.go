//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/lan"
)

// mirrorProgram tells each client its address: at port 80 over TCP and UDP, and at port 81 over TCP and only for IPv4.
const mirrorProgram = `
import select, socket
both = socket.create_server(("::", 80), family=socket.AF_INET6, dualstack_ipv6=True)
four = socket.create_server(("0.0.0.0", 81))
udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
udp.bind(("::", 80))
while True:
    for s in select.select([both, four, udp], [], [])[0]:
        if s is udp:
            client = udp.recvfrom(64)[1]
            udp.sendto(client[0].encode(), client)
        else:
            conn, client = s.accept()
            conn.send(client[0].encode())
            conn.close()
`

// mirrorService returns a Compose service that runs that program with this computer's Python.
func mirrorService(image, more string) string {
	var mounts []string
	for _, dir := range []string{"/usr", "/lib", "/lib64"} {
		if _, err := os.Stat(dir); err == nil {
			mounts = append(mounts, fmt.Sprintf(`"%s:%[1]s:ro"`, dir))
		}
	}
	return fmt.Sprintf("{image: %q, entrypoint: [/usr/bin/python3, -Sc, %q], stop_signal: SIGKILL, volumes: [%s], %s}",
		image, mirrorProgram, strings.Join(mounts, ", "), more)
}

// mirrored returns the address under which that program sees a client, or the zero value without an answer.
func mirrored(within func(func() error) error, network string, at netip.AddrPort) (seen netip.Addr) {
	_ = within(func() error { // closed ports are expected
		conn, err := net.DialTimeout(network, at.String(), time.Second)
		if err != nil {
			return err
		}
		defer conn.Close()

		_ = conn.SetDeadline(time.Now().Add(2 * time.Second)) // it is open
		if network == "udp" {
			fmt.Fprint(conn, "who?")
		}
		answer := make([]byte, 64)
		n, err := conn.Read(answer)
		seen, _ = netip.ParseAddr(string(answer[:n]))
		return err
	})
	return seen.Unmap()
}

// stranger is a computer on the LAN of a lab.
type stranger struct{ *lan.LAN }

func (s stranger) within(f func() error) error { return s.Within(guestNumber, f) }

// awaitSeen waits until the program sees the stranger in a prefix, or with the zero prefix until it does not answer.
func (s stranger) awaitSeen(t *testing.T, network string, at netip.Addr, port uint16, want netip.Prefix) {
	t.Helper()
	until(t, fmt.Sprintf("%s port %d of %s sees the stranger in %s", network, port, at, want), func() bool {
		seen := mirrored(s.within, network, netip.AddrPortFrom(at, port))
		return want.Contains(seen) || (!want.IsValid() && !seen.IsValid())
	})
}

func exactly(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// A published port has the protocol that it names, obeys each machine's firewall, and shows no stranger as a part of the cluster.
// Exemptions keep the earlier behaviour.
func TestPublishedPortsAreGuarded(t *testing.T) {
	c := need(t)
	s, closed := stranger{c.lan(t)}, netip.Prefix{}
	check(t, s.Up(t.Context()))
	file := filepath.Join(t.TempDir(), "compose.yaml")
	write := func(ports string) {
		service := mirrorService(helloImage, "ports: ["+ports+"], deploy: {placement: {constraints: [node.hostname == m2]}}")
		check(t, os.WriteFile(file, []byte("name: guarded\nservices: {db: "+service+"}"), 0o644))
	}
	write(`"18090:80", "18091:81"`)
	t.Cleanup(func() { c.must(t, 1, "delete", "-f", file) })
	c.must(t, 1, "apply", "-f", file, "--wait")

	home, further := c.lab.Address(2), c.lab.Address(3)
	s.awaitSeen(t, "tcp", home, 18090, exactly(s.Node(guestNumber).IPv4.Addr()))
	s.awaitSeen(t, "tcp", c.lab.AddressIPv6(2), 18090, exactly(s.Node(guestNumber).IPv6.Addr()))
	for _, a := range []netip.Addr{further, c.lab.AddressIPv6(3)} {
		s.awaitSeen(t, "tcp", a, 18090, netstack.VisitorPrefix)
		s.awaitSeen(t, "tcp", a, 18091, exactly(netstack.VisitorIPv4))
		s.awaitSeen(t, "udp", a, 18090, closed)
	}

	c.sh(t, 3, "nft 'table inet wall { chain input { type filter hook input priority 0; th dport 18090 drop; }; }'")
	t.Cleanup(func() { c.sh(t, 3, "nft delete table inet wall") })
	s.awaitSeen(t, "tcp", further, 18090, closed)
	const notice = "the firewall of m3 closes 18090/tcp(?s:.*)`(nft 'insert [^`]*)` as root on m3"
	applied := c.ask(t, 1, "", "apply", "-f", file)
	command := regexp.MustCompile(notice).FindStringSubmatch(applied.String())
	if command == nil {
		t.Fatalf("the apply says %v", applied)
	}
	c.awaitText(t, 2, "deployment/guarded/db", whyOnly("^converged: (?s:.*)"+notice))
	says(t, c.ask(t, 2, "", "why", "project/guarded").String(), "the firewall of m3 closes 18090/tcp")
	c.must(t, 3, "doctor", "--fix", "--yes")
	s.awaitSeen(t, "tcp", further, 18090, closed)

	for _, topic := range []string{"past-firewall", "both-protocols", "local-visitors"} {
		c.apply(t, 1, "alice", "{kind: Exemption, name: "+topic+", namespace: guarded, spec: {covers: [deployment/guarded/db 18090]}}")
	}
	s.awaitSeen(t, "tcp", further, 18091, exactly(netstack.SelfIPv4))
	s.awaitSeen(t, "udp", further, 18090, netip.MustParsePrefix("fd00::/8"))
	c.must(t, 1, "delete", "-n", "guarded", "exemption/past-firewall", "exemption/both-protocols", "exemption/local-visitors")
	s.awaitSeen(t, "tcp", further, 18090, closed)
	s.awaitSeen(t, "tcp", further, 18091, exactly(netstack.VisitorIPv4))
	c.sh(t, 3, command[1])
	s.awaitSeen(t, "tcp", further, 18090, netstack.VisitorPrefix)

	write(`"18090:80/udp", "18091:81"`)
	c.must(t, 1, "apply", "-f", file, "--wait")
	s.awaitSeen(t, "tcp", home, 18090, closed)
	s.awaitSeen(t, "udp", c.lab.Address(1), 18090, netstack.VisitorPrefix)
}

// A pod sees a client of a pool's address as a visitor, whichever machine answers for the address.
func TestPoolsShowVisitorsAsSuch(t *testing.T) {
	c := need(t)
	s := stranger{c.lan(t)}
	check(t, s.Up(t.Context()))
	at := s.Node(1).IPv4.Addr().As4()
	at[2], at[3] = 0xee, 40

	file := filepath.Join(t.TempDir(), "compose.yaml")
	service := mirrorService(helloImage, "deploy: {placement: {constraints: [node.hostname == m2]}}")
	check(t, os.WriteFile(file, []byte("name: pooled\nservices: {db: "+service+"}"), 0o644))
	t.Cleanup(func() { c.must(t, 1, "delete", "-f", file) })
	c.must(t, 1, "apply", "-f", file, "--wait")
	c.remove(t, "service/pooled/front", "pool/one")
	c.apply(t, 1, "alice", join(
		fmt.Sprintf("{kind: Pool, name: one, spec: {prefixes: [%s/32], require: {node.hostname: m3}}}\n", netip.AddrFrom4(at)),
		"{kind: Service, name: front, namespace: pooled, spec: {select: {compose-service: db}, pool: one, ports: {p: {port: 80}}}}\n"))
	s.awaitSeen(t, "tcp", netip.AddrFrom4(at), 80, netstack.VisitorPrefix)

	c.apply(t, 1, "alice", "{kind: Exemption, name: local-visitors, namespace: pooled, spec: {covers: [service/pooled/front]}}")
	s.awaitSeen(t, "tcp", netip.AddrFrom4(at), 80, netip.MustParsePrefix("fd00::/8"))
	c.must(t, 1, "delete", "exemption/pooled/local-visitors")
	s.awaitSeen(t, "tcp", netip.AddrFrom4(at), 80, netstack.VisitorPrefix)
}
