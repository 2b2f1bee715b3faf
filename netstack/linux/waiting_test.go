//go:build system

package linux_test

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
)

func TestWaitingFindsTheServersThatOweAnAnswer(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	fd, err := linux.OpenNamespace(m.node.Namespace)
	check(t, err)
	defer unix.Close(fd)

	// connect returns both ends of a new connection.
	connect := func() (client, server net.Conn) {
		check(t, linux.Within(fd, func() error {
			l, err := net.Listen("tcp", "[::1]:0")
			if err != nil {
				return err
			}
			t.Cleanup(func() { l.Close() })
			if client, err = net.Dial("tcp", l.Addr().String()); err == nil {
				server, err = l.Accept()
			}
			return err
		}))
		t.Cleanup(func() { client.Close(); server.Close() })
		return client, server
	}
	send := func(from, to net.Conn) {
		_, err := from.Write([]byte("x"))
		check(t, err)
		_, err = to.Read(make([]byte, 1))
		check(t, err)
	}

	connect() // it stays idle
	asking, mute := connect()
	send(asking, mute)
	served, answering := connect()
	send(served, answering)
	send(answering, served)

	all, err := linux.ConnectionsIn(fd)
	check(t, err)
	if clients := all.Clients(); clients[netip.IPv6Loopback()] != 3 {
		t.Errorf("got the clients %v, want 3 connections from ::1", clients)
	}

	want := []netip.AddrPort{netip.MustParseAddrPort(mute.LocalAddr().String())}
	found, err := linux.ConnectionsIn(fd)
	if got := found.Waiting(0); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if got := found.Waiting(time.Hour); len(got) > 0 {
		t.Errorf("an hour early: got %v", got)
	}
}
