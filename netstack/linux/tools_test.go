//go:build system

package linux_test

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"starling.dev/starling/netstack/linux"
)

// sh runs a shell command in the machine's namespace.
func (m *machine) sh(t testing.TB, script string) string {
	t.Helper()
	return shell(t, m.node.Namespace, script)
}

// shell runs a script in a namespace, and returns its standard output alone: ip(8) prints a warning
// whenever any process of the machine is halfway through making a namespace in /run/netns.
func shell(t testing.TB, path, script string) string {
	t.Helper()
	var out, warnings strings.Builder
	cmd := exec.Command("sh", "-ec", script)
	cmd.Stdout, cmd.Stderr = &out, &warnings
	if err := in(t, path, cmd.Run); err != nil {
		t.Fatalf("%s: %v\n%s%s", script, err, out.String(), warnings.String())
	}
	return out.String()
}

// echo returns each TCP connection's input to the client.
func echo(t testing.TB, path string, addr netip.Addr) netip.AddrPort {
	var l net.Listener
	check(t, in(t, path, func() (err error) {
		l, err = net.Listen("tcp", netip.AddrPortFrom(addr, 0).String())
		return err
	}))
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				io.Copy(conn, conn)
			}()
		}
	}()
	return l.Addr().(*net.TCPAddr).AddrPort()
}

// ping sends one echo request with size bytes, and waits for its reply.
func ping(t testing.TB, path string, to netip.Addr, size int) error {
	network, listen, proto := "ip6:ipv6-icmp", "::", 58
	var kind icmp.Type = ipv6.ICMPTypeEchoRequest
	if to.Is4() {
		network, listen, proto, kind = "ip4:icmp", "0.0.0.0", 1, ipv4.ICMPTypeEcho
	}
	var conn *icmp.PacketConn
	check(t, in(t, path, func() (err error) {
		conn, err = icmp.ListenPacket(network, listen)
		return err
	}))
	defer conn.Close()
	message := icmp.Message{Type: kind, Body: &icmp.Echo{ID: 7, Seq: size & 0xffff, Data: make([]byte, size)}}
	b, err := message.Marshal(nil)
	check(t, err)
	if _, err := conn.WriteTo(b, &net.IPAddr{IP: to.AsSlice()}); err != nil {
		return err
	}
	conn.SetReadDeadline(time.Now().Add(patience))
	buf := make([]byte, 1<<16)
	for {
		n, _, err := conn.ReadFrom(buf)
		if err != nil {
			return fmt.Errorf("ping %s with %d bytes: %w", to, size, err)
		}
		reply, err := icmp.ParseMessage(proto, buf[:n])
		if err != nil {
			return err
		}
		if e, ok := reply.Body.(*icmp.Echo); ok && len(e.Data) == size &&
			(reply.Type == ipv6.ICMPTypeEchoReply || reply.Type == ipv4.ICMPTypeEchoReply) {
			return nil
		}
	}
}

// repeatedSYNs returns how often TCP in a namespace has repeated the first packet of a connection.
func repeatedSYNs(t testing.TB, path string) string {
	t.Helper()
	return strings.TrimSpace(shell(t, path, `nstat -asz TcpExtTCPSynRetrans | awk '/^TcpExt/{print $2}'`))
}

// halfMadeNamespace puts a file into /run/netns that no namespace is mounted on yet.
func halfMadeNamespace(t *testing.T) {
	t.Helper()
	check(t, os.MkdirAll(linux.DefaultNamespaces, 0o755))
	file, err := os.CreateTemp(linux.DefaultNamespaces, "half-made")
	check(t, err)
	check(t, file.Close())
	t.Cleanup(func() { check(t, os.Remove(file.Name())) })
}
