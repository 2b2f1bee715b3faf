//go:build system

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/sim/lab"
)

// The server in this file has only IPv4. It is behind a router, on a link with a smaller MTU than the
// pods' links.
const (
	onlyIPv4   = "198.51.100.2"
	onlyIPv4As = "64:ff9b:1::c633:6402" // the address that DNS64 returns for it
	onlyName   = "only4.example."
	narrowMTU  = 1300
)

// far is that server.
type far struct {
	t    *testing.T
	path string // of its network namespace
	tcp  int    // port that reads a stream, and answers with its length
	udp  int    // port that returns datagrams, with a checksum
	bare int    // port that returns datagrams, without a checksum
}

// A pod reaches a server that has only IPv4, by its literal address and by the name that DNS64 resolves. The test
// uses TCP, UDP with and without checksum, ping, large fragmented pings, and a path whose MTU has to be discovered.
func TestPodReachesAServerWithoutIPv6(t *testing.T) {
	c := need(t)
	c.remove(t, "translated")
	c.apply(t, 1, "alice", podSpec{name: "translated", args: serve, more: "  network: {ipv4: clat}\n"}.String())
	pod := c.awaitReady(t, 1, "translated")
	n := pod.machine(t)
	server := c.behind(t, n)
	c.answerNames(t, n)

	var named string
	own := c.nameserver(t, pod)
	until(t, "DNS64 answers for the server", func() bool {
		named = pod.resolve(t, own, onlyName+" AAAA")
		return named == onlyIPv4As
	})
	for family, address := range map[string]string{"4": onlyIPv4, "6": named} {
		t.Run("IPv"+family, func(t *testing.T) {
			at := func(port int) string { return net.JoinHostPort(address, fmt.Sprint(port)) }
			plain := func(fd int) error { return nil }
			bare := plain
			if family == "4" { // UDP over IPv6 requires a checksum
				bare = func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NO_CHECK, 1) }
			}
			check(t, pod.learnsMTU(family, at(server.udp))) // first, since the others teach the pod the MTU as well
			for what, try := range map[string]func() error{
				"UDP":                             func() error { return pod.echoes("udp"+family, at(server.udp), plain, 100) },
				"UDP without checksum, both ways": func() error { return pod.echoes("udp"+family, at(server.bare), bare, 100) },
				"UDP in fragments":                func() error { return pod.echoes("udp"+family, at(server.udp), plain, 20000) },
				"ping":                            func() error { return pod.pings(address, "-s", "56") },
				"ping of 60 kB":                   func() error { return pod.pings(address, "-s", "60000") },
				"TCP past the narrow link":        func() error { return pod.uploads("tcp"+family, at(server.tcp), 1<<20) },
			} {
				t.Run(what, func(t *testing.T) {
					if err := try(); err != nil {
						t.Error(err)
					}
				})
			}
		})
	}
	c.showsTranslation(t, n)
}

// showsTranslation checks that the status of a machine shows what its NAT64 did.
func (c *cluster) showsTranslation(t *testing.T, n int) {
	t.Helper()
	said := c.must(t, 1, "status", fmt.Sprintf("machine/m%d", n), "--net")
	for _, want := range []string{
		`nat64 in the kernel \((tcx|clsact)\): IPv6 [1-9]\d* out [1-9]\d* in, IPv4 [1-9]\d* out [1-9]\d* in`, `conntrack [1-9]\d* of \d+ connections`,
	} {
		if !regexp.MustCompile(want).MatchString(said) {
			t.Errorf("the network of m%d does not show %s:\n%s", n, want, said)
		}
	}
}

// behind creates the server in a network namespace behind a router, to which machine n has a link of its own.
func (c *cluster) behind(t *testing.T, n int) *far {
	t.Helper()
	server, router := filepath.Join(t.TempDir(), "only4"), filepath.Join(t.TempDir(), "router")
	for _, path := range []string{server, router} {
		fd, _, err := linux.MakeNamespace(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { unix.Close(fd); _ = linux.RemoveNamespace(path) })
	}
	sh := func(path, script string) {
		t.Helper()
		if out, err := exec.Command("nsenter", "--net="+path, "sh", "-ec", script).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}

	c.sh(t, n, "ip link add router type veth peer name eth0 netns "+router+`
		ip link set router up; ip addr add 203.0.113.1/24 dev router; ip route replace 198.51.100.0/24 via 203.0.113.2`)
	t.Cleanup(func() { _ = c.lab.Within(n, exec.Command("ip", "link", "del", "router").Run) })
	sh(router, fmt.Sprintf(`ip link set eth0 up; ip addr add 203.0.113.2/24 dev eth0; echo 1 >/proc/sys/net/ipv4/ip_forward
		ip link add only4 mtu %d type veth peer name eth0 netns %s
		ip link set only4 up; ip addr add 198.51.100.1/24 dev only4`, narrowMTU, server))
	sh(server, fmt.Sprintf(`ip link set lo up; ip link set eth0 mtu %d up
		ip addr add %s/24 dev eth0; ip route add default via 198.51.100.1`, narrowMTU, onlyIPv4))

	f := &far{t: t, path: server}
	f.serve()
	return f
}

func (f *far) within(do func() error) error {
	fd, err := linux.OpenNamespace(f.path)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return linux.Within(fd, do)
}

func (f *far) serve() {
	f.t.Helper()
	var l net.Listener
	var udp, bare net.PacketConn
	err := f.within(func() (err error) {
		if l, err = net.Listen("tcp4", onlyIPv4+":0"); err != nil {
			return err
		}
		if udp, err = net.ListenPacket("udp4", onlyIPv4+":0"); err != nil {
			return err
		}
		lc := net.ListenConfig{Control: control(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NO_CHECK, 1) })}
		bare, err = lc.ListenPacket(context.Background(), "udp4", onlyIPv4+":0")
		return err
	})
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { l.Close(); udp.Close(); bare.Close() })
	f.tcp, f.udp, f.bare = l.Addr().(*net.TCPAddr).Port, udp.LocalAddr().(*net.UDPAddr).Port, bare.LocalAddr().(*net.UDPAddr).Port
	go echoAll(udp)
	go echoAll(bare)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				size, _ := io.Copy(io.Discard, conn)
				fmt.Fprint(conn, size)
			}()
		}
	}()
}

func echoAll(p net.PacketConn) {
	buf := make([]byte, 65536)
	for {
		n, from, err := p.ReadFrom(buf)
		if err != nil {
			return
		}
		_, _ = p.WriteTo(buf[:n], from)
	}
}

// answerNames starts a resolver on machine n, which has only an A record for the server, and makes the machine use it.
func (c *cluster) answerNames(t *testing.T, n int) {
	t.Helper()
	const at = "127.0.0.53"
	var p net.PacketConn
	err := c.lab.Within(n, func() (err error) {
		p, err = net.ListenPacket("udp4", at+":53")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	srv := &dns.Server{PacketConn: p, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		if name := q.Question[0]; name.Name == onlyName && name.Qtype == dns.TypeA {
			m.Answer = append(m.Answer, &dns.A{Hdr: dns.RR_Header{Name: onlyName, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60}, A: net.ParseIP(onlyIPv4)})
		}
		_ = w.WriteMsg(m)
	})}
	go srv.ActivateAndServe()
	file := filepath.Join(lab.DataDir, labName, fmt.Sprint(n), "data", "resolv.conf")
	if err := os.WriteFile(file, []byte("nameserver "+at+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = srv.Shutdown(); _ = os.Remove(file) })
}

func control(set func(fd int) error) func(string, string, syscall.RawConn) error {
	return func(_, _ string, raw syscall.RawConn) error {
		var failed error
		err := raw.Control(func(fd uintptr) { failed = set(int(fd)) })
		return errors.Join(err, failed)
	}
}

// dial opens a connection from the pod.
func (s seen) dial(network, to string, set func(fd int) error) (conn net.Conn, err error) {
	err = s.within(func() (err error) {
		d := net.Dialer{Timeout: answerTime, Control: control(set)}
		conn, err = d.Dial(network, to)
		return err
	})
	if err == nil {
		err = conn.SetDeadline(time.Now().Add(answerTime))
	}
	return conn, err
}

// echoes sends a datagram and checks that it comes back.
func (s seen) echoes(network, to string, set func(fd int) error, size int) error {
	conn, err := s.dial(network, to, set)
	if err != nil {
		return err
	}
	defer conn.Close()
	sent := bytes.Repeat([]byte("s"), size)
	if _, err := conn.Write(sent); err != nil {
		return err
	}
	got := make([]byte, 65536)
	n, err := conn.Read(got)
	if err == nil && !bytes.Equal(got[:n], sent) {
		err = fmt.Errorf("%d other bytes came back", n)
	}
	return err
}

// pings checks that all pings are answered.
func (s seen) pings(to string, args ...string) error {
	return s.within(func() error {
		out, err := exec.Command("ping", append([]string{"-n", "-c", "3", "-i", "0.2", "-W", "2", to}, args...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), " 0% packet loss") {
			return fmt.Errorf("ping %s %q: %v: %s", to, args, err, out)
		}
		return nil
	})
}

// uploads sends a stream and checks that the server received all of it.
func (s seen) uploads(network, to string, size int) error {
	conn, err := s.dial(network, to, func(int) error { return nil })
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write(make([]byte, size)); err != nil {
		return err
	}
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		return err
	}
	got, err := io.ReadAll(conn)
	if err == nil && string(got) != fmt.Sprint(size) {
		err = fmt.Errorf("%s bytes of %d arrived", got, size)
	}
	return err
}

// learnsMTU sends a datagram that is too large for the path, and checks that the kernel learns the path's MTU.
func (s seen) learnsMTU(family, to string) error {
	level, discover, do, mtu, want := unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_DO, unix.IP_MTU, narrowMTU
	if family == "6" {
		level, discover, do, mtu, want = unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER, unix.IPV6_PMTUDISC_DO, unix.IPV6_MTU, narrowMTU+20
	}
	conn, err := s.dial("udp"+family, to, func(fd int) error { return unix.SetsockoptInt(fd, level, discover, do) })
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write(make([]byte, 1400)); err == nil {
		_, err = conn.Read(make([]byte, 10)) // the next call returns the error
		if !errors.Is(err, unix.EMSGSIZE) {
			return fmt.Errorf("1,400 bytes: %v, want %v", err, unix.EMSGSIZE)
		}
	} else if !errors.Is(err, unix.EMSGSIZE) { // an earlier stream has discovered the MTU
		return err
	}
	raw, err := conn.(*net.UDPConn).SyscallConn()
	if err != nil {
		return err
	}
	var got int
	var failed error
	err = raw.Control(func(fd uintptr) { got, failed = unix.GetsockoptInt(int(fd), level, mtu) })
	if err == nil && failed == nil && got != want {
		err = fmt.Errorf("the path's MTU is %d, want %d", got, want)
	}
	return errors.Join(err, failed)
}
