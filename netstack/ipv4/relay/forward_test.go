//go:build system

package relay

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/linuxtest"
)

func TestForwardCarriesDatagramsOutOfANamespace(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	path := filepath.Join(t.TempDir(), "pod")
	fd, _, err := linux.MakeNamespace(path)
	linuxtest.Check(t, err)
	t.Cleanup(func() { linuxtest.Check(t, errors.Join(unix.Close(fd), linux.RemoveNamespace(path))) })

	echo, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	linuxtest.Check(t, err)
	defer echo.Close()
	go func() {
		for _, from, err := echo.ReadFrom(make([]byte, 1)); err == nil; _, from, err = echo.ReadFrom(make([]byte, 1)) {
			echo.WriteTo([]byte("!"), from)
		}
	}()

	for _, at := range []string{"127.0.0.1:53", "[::1]:53"} {
		var client net.Conn
		linuxtest.Check(t, linux.Within(fd, func() (err error) {
			if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: 1}}); err != nil {
				return err
			}
			client, err = net.Dial("udp", at)
			return err
		}))
		defer client.Close()
		go Forward(t.Context(), path, "udp", netip.MustParseAddrPort(at), echo.LocalAddr().(*net.UDPAddr).AddrPort())

		got := []byte("?")
		for i := 0; i < 300 && got[0] != '!' && syncs.After(t.Context(), 10*time.Millisecond); i++ {
			client.SetDeadline(time.Now().Add(100 * time.Millisecond))
			client.Write(got)
			client.Read(got) // it is refused until the relay listens
		}
		if got[0] != '!' {
			t.Errorf("%s does not answer", at)
		}
	}
}
