//go:build system

package e2e

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/feature/upgrade/releasetest"
)

// occupy opens a UDP port on all addresses of machine n, as another program does. It waits until the port is free.
func (c *cluster) occupy(t *testing.T, n int, port string) (socket net.PacketConn) {
	t.Helper()
	until(t, "UDP port "+port+" is free", func() bool {
		return c.lab.Within(n, func() (err error) {
			socket, err = net.ListenPacket("udp", ":"+port)
			return err
		}) == nil
	})
	t.Cleanup(func() { socket.Close() })
	return socket
}

// m2 has a VPN, and gets a resolver after its upgrade. m1 and the keeper of m2's pod still run the previous release.
func TestAMachineWithAVPNAndAResolver(t *testing.T) {
	previous := previousProgram(t)
	c, dir := newLab(t, previous, 2)
	c.peer = previous
	c.boot(t)
	c.must(t, 1, "machine", "label", "m1", "at=m1")
	c.must(t, 1, "machine", "label", "m2", "at=m2")
	c.apply(t, 1, "alice", join(podSpec{name: "one", args: serve, require: "at: m1"}.String(),
		podSpec{name: "two", args: serve, require: "at: m2"}.String()))
	one, two := c.awaitReady(t, 1, "one"), c.awaitReady(t, 2, "two")
	resolver := c.nameserver(t, two)

	vpn := c.occupy(t, 2, "51820")
	public, key := releasetest.Keys(t)
	writeFile(t, filepath.Join(dir, "2/data/release.pub"), []byte(public.String()))
	c.must(t, 2, "upgrade", releaseOf(t, key, "dev", readFile(t, built.peer)), "--only=m2", "--check=1s")
	c.occupy(t, 2, "53")

	hasTunnel := func() bool {
		ours, theirs := c.ask(t, 2, "", "status", "machine/m2", "--net"), c.ask(t, 1, "", "status", "machine/m1", "--net")
		return strings.Contains(ours.out, " port 7948 ") && strings.Contains(theirs.out, ":7948 works") && one.reaches(t, two)
	}
	c.tunnel(t, "m1", "on")
	c.tunnel(t, "m2", "on")
	until(t, "the tunnel works at a spare port", hasTunnel)

	check(t, c.lab.Stop(2))
	says(t, two.resolve(t, resolver, "two.default.pod.cluster. AAAA"), two.status("address"))

	vpn.Close() // at a boot, the VPN may start later
	check(t, c.lab.Start(t.Context(), 2))
	until(t, "the tunnel works at the same port", hasTunnel)
	says(t, two.resolve(t, resolver, "one.default.pod.cluster. AAAA"), one.status("address"))
}
