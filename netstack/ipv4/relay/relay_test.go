//go:build system

package relay

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime/pprof"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/linuxtest"
)

func TestOnlyListenersOnAllOfIPv4AreRelayed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	path := filepath.Join(t.TempDir(), "pod")
	fd, _, err := linux.MakeNamespace(path)
	linuxtest.Check(t, err)
	t.Cleanup(func() { unix.Close(fd); linuxtest.Check(t, linux.RemoveNamespace(path)) })
	linuxtest.Check(t, linux.Within(fd, func() error {
		lo, _ := netlink.LinkByName("lo")
		address, _ := netlink.ParseAddr("fd00::1/128")
		for at, network := range map[string]string{"0.0.0.0:80": "tcp4", "0.0.0.0:81": "tcp4", "[::]:81": "tcp6", "127.0.0.1:82": "tcp4", "[::]:53": "tcp"} {
			_ = netlink.LinkSetUp(lo)
			l, err := net.Listen(network, at)
			if err != nil {
				return err
			}
			t.Cleanup(func() { l.Close() })
			go answer(l)
		}
		return netlink.AddrAdd(lo, address)
	}))
	linuxtest.Check(t, Steer(path, false, "lo"))
	linuxtest.Check(t, Steer(path, true, "lo"))
	go Serve(t.Context(), path, "nameserver fd00::1\n")
	ask := func(at string) string {
		var c net.Conn
		if linux.Within(fd, func() (err error) { c, err = net.DialTimeout("tcp", at, 5*time.Second); return err }) != nil {
			return "refused"
		}
		defer c.Close()
		fmt.Fprint(c, "hello")
		c.(*net.TCPConn).CloseWrite()
		got, _ := io.ReadAll(c)
		return cmp.Or(string(got), "refused") // the reset may come after the handshake
	}
	for i := 0; i < 500 && (ask("[fd00::1]:80") == "refused" || ask("127.0.0.11:53") == "refused"); i++ {
		syncs.After(t.Context(), 10*time.Millisecond)
	}
	for at, want := range map[string]string{
		"[fd00::1]:80": "hello 192.0.0.6", "[fd00::1]:81": "hello fd00::1", "[fd00::1]:82": "refused", "[fd00::1]:83": "refused", "[::1]:80": "refused",
		"127.0.0.11:53": "hello fd00::1", "127.0.0.1:53": "hello 127.0.0.1",
		"240.0.0.1:80": "refused", // an alias never leads to the pod's own program
	} {
		if got := ask(at); got != want {
			t.Errorf("%s: got %q, want %q", at, got, want)
		}
	}
	t.Run("a visitor has another address than pods", func(t *testing.T) {
		for _, c := range []struct {
			separate   bool
			from, want string
		}{{true, "64:ff9b:1::9", "192.0.0.5"}, {true, "fd00:9::9", "192.0.0.6"}, {false, "64:ff9b:1::9", "192.0.0.6"}} {
			linuxtest.Check(t, SeparateVisitors(path, c.separate))
			if got, err := askFrom(fd, c.from); got != c.want {
				t.Errorf("%+v: the program sees %q, %v", c, got, err)
			}
		}
	})
	t.Run("a visitor gets the answer of an unconnected UDP socket", func(t *testing.T) {
		linuxtest.Check(t, SeparateVisitors(path, true))
		linuxtest.Check(t, linux.Within(fd, func() error { return echoFrom(t, "64:ff9b:1::9") }))
	})
	t.Run("a client uses its port again", func(t *testing.T) {
		linuxtest.Check(t, linux.Within(fd, func() error { return reusePort(t) }))
	})
	t.Run("a stuck program costs little", func(t *testing.T) {
		linuxtest.Check(t, linux.Within(fd, func() error { return overload(t) }))
	})
}

// askFrom returns the address under which the program at port 80 sees a client with an address.
func askFrom(fd int, from string) (seen string, _ error) {
	err := linux.Within(fd, func() error {
		lo, _ := netlink.LinkByName("lo")
		address, _ := netlink.ParseAddr(from + "/128")
		address.Flags = unix.IFA_F_NODAD
		if err := netlink.AddrReplace(lo, address); err != nil {
			return err
		}

		c, err := net.DialTCP("tcp", &net.TCPAddr{IP: address.IP}, &net.TCPAddr{IP: net.ParseIP("fd00::1"), Port: 80})
		if err != nil {
			return err
		}
		defer c.Close()
		c.CloseWrite()
		_, err = fmt.Fscan(c, &seen)
		return err
	})
	return seen, err
}

// echoFrom has a client with an address exchange a datagram with a program that listens on 0.0.0.0.
func echoFrom(t *testing.T, from string) error {
	program, err := net.ListenPacket("udp4", "0.0.0.0:86")
	if err != nil {
		return err
	}
	t.Cleanup(func() { program.Close() })
	go func() {
		data := make([]byte, 16)
		if n, client, err := program.ReadFrom(data); err == nil {
			_, _ = program.WriteTo(data[:n], client) // the client notices a failure
		}
	}()

	c, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, &net.UDPAddr{IP: net.ParseIP("fd00::1"), Port: 86})
	if err != nil {
		return err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(20 * time.Second))
	fmt.Fprint(c, "hello")
	_, err = c.Read(make([]byte, 16))
	return err
}

// reusePort connects several times from one port to a program that closes first, so the relay's socket stays in TIME-WAIT.
func reusePort(t *testing.T) error {
	l, err := net.Listen("tcp4", "0.0.0.0:85")
	if err != nil {
		return err
	}
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			fmt.Fprint(c, "bye")
			c.Close()
		}
	}()

	dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: 20001}, Timeout: 5 * time.Second}
	dialer.Control = func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) })
	}
	for i := range 3 {
		c, err := dialer.Dial("tcp", "[fd00::1]:85")
		if err != nil {
			return fmt.Errorf("connection %d: %w", i+1, err)
		}
		c.SetDeadline(time.Now().Add(5 * time.Second))
		if got, err := io.ReadAll(c); string(got) != "bye" {
			t.Errorf("connection %d got %q, %v", i+1, got, err)
		}
		c.Close()
	}
	return nil
}

// overload sends data and connections to a program that accepts none.
func overload(t *testing.T) error {
	stuck, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	defer unix.Close(stuck)
	if err = cmp.Or(err, unix.Bind(stuck, &unix.SockaddrInet4{Port: 84}), unix.Listen(stuck, 0)); err != nil {
		return err
	}
	threads := pprof.Lookup("threadcreate")
	before := threads.Count()
	for i := range 300 {
		c, err := net.Dial("tcp", "[fd00::1]:84")
		if err != nil {
			return err
		}
		defer c.Close()
		if i > 0 {
			continue
		}
		c.(*net.TCPConn).SetWriteBuffer(64 << 10)
		c.SetWriteDeadline(time.Now().Add(200 * time.Millisecond))
		if n, _ := c.Write(make([]byte, 8<<20)); n > 3<<20 {
			t.Errorf("%d bytes are queued", n)
		}
	}
	if syncs.After(t.Context(), 100*time.Millisecond); threads.Count() > before+150 {
		t.Errorf("%d threads", threads.Count())
	}
	return nil
}

func answer(l net.Listener) {
	for c, err := l.Accept(); err == nil; c, err = l.Accept() {
		got, _ := io.ReadAll(c)
		fmt.Fprintf(c, "%s %s", got, c.RemoteAddr().(*net.TCPAddr).IP)
		c.Close()
	}
}
