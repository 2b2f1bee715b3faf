//go:build system

package lan_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/netstack/linux/lan"
)

// The machines of newPlaces.
const (
	rented = iota + 1
	homeA1
	homeA2
	homeB
	cloud1
	cloud2
)

func newPlaces(t *testing.T, delay time.Duration) *station {
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	l, err := lan.New(lan.Config{Name: "places", Namespaces: t.TempDir(), Places: "rented,home:2,home,cloud:2", Delay: delay})
	check(t, err)
	t.Cleanup(func() { check(t, l.Remove()) })
	check(t, l.Up(t.Context()))

	needed, err := l.NeedsDelay()
	check(t, err)
	if needed {
		ctx, stop := context.WithCancel(context.Background())
		ended := make(chan error)
		go func() { ended <- l.RunDelay(ctx) }()
		t.Cleanup(func() {
			stop()
			check(t, <-ended)
		})
		check(t, l.AwaitDelay(t.Context()))
	}
	return stations(t, l)
}

// public returns the station's port at the public address of machine n.
func (s *station) public(n int) netip.AddrPort {
	addr, err := s.l.Public(n)
	check(s.t, err)
	return netip.AddrPortFrom(addr, 7)
}

// try sends a datagram and returns the source that the receiver sees, or zero if it gets none in time.
func (s *station) try(from, to int, at netip.AddrPort, patience time.Duration) netip.AddrPort {
	_, err := s.conns[from].WriteToUDPAddrPort([]byte("hello"), at)
	check(s.t, err)
	s.conns[to].SetReadDeadline(time.Now().Add(patience))
	_, source, _ := s.conns[to].ReadFromUDPAddrPort(make([]byte, 64))
	return netip.AddrPortFrom(source.Addr().Unmap(), source.Port())
}

func (s *station) arrives(from, to int, at netip.AddrPort) netip.AddrPort {
	s.t.Helper()
	source := s.try(from, to, at, 10*time.Second)
	if !source.IsValid() {
		s.t.Fatalf("machine %d does not reach machine %d at %s", from, to, at)
	}
	return source
}

func (s *station) isLost(from, to int, at netip.AddrPort) {
	s.t.Helper()
	if s.try(from, to, at, 200*time.Millisecond).IsValid() {
		s.t.Errorf("machine %d reaches machine %d at %s", from, to, at)
	}
}

func TestHomesGetOnlyAnswers(t *testing.T) {
	s := newPlaces(t, 0)
	private := s.l.Node(homeA1).IPv4
	if other := s.l.Node(homeB).IPv4; other != private || !private.Addr().IsPrivate() {
		t.Errorf("the homes have %s and %s, want the same private address", private, other)
	}
	s.isLost(rented, homeA1, s.public(homeA1))
	s.isLost(rented, homeA1, netip.AddrPortFrom(private.Addr(), 7))
	s.arrives(homeA2, homeA1, netip.AddrPortFrom(private.Addr(), 7))

	for _, n := range []int{homeA1, homeA2, homeB} {
		mapped := s.arrives(n, rented, s.public(rented))
		if mapped.Addr() != s.public(n).Addr() || mapped.Addr().IsPrivate() {
			t.Errorf("machine %d is seen at %s, want %s", n, mapped, s.public(n).Addr())
		}
		s.arrives(rented, n, mapped)
		s.isLost(cloud1, n, mapped)
	}
}

func TestACloudMapsAllPorts(t *testing.T) {
	s := newPlaces(t, 0)
	if own := s.l.Node(cloud1).IPv4.Addr(); !own.IsPrivate() {
		t.Errorf("the link has the address %s, want a private one", own)
	}
	for _, pair := range [][2]int{{rented, cloud1}, {cloud2, rented}, {homeB, cloud2}, {cloud1, cloud2}} {
		from, to := pair[0], pair[1]
		if source := s.arrives(from, to, s.public(to)); source != s.public(from) {
			t.Errorf("machine %d sees machine %d at %s, want %s", to, from, source, s.public(from))
		}
	}
}

func TestARouterForgetsItsMappings(t *testing.T) {
	s := newPlaces(t, 0)
	old := s.arrives(homeA1, rented, s.public(rented))
	untouched := s.arrives(homeB, rented, s.public(rented))
	for range 2 {
		check(t, s.l.Forget(homeA2))
		s.isLost(rented, homeA1, old)
		mapped := s.arrives(homeA1, rented, s.public(rented))
		if mapped.Addr() != old.Addr() || mapped.Port() == old.Port() {
			t.Errorf("%s became %s, want another port", old, mapped)
		}
		s.arrives(rented, homeA1, mapped)
		old = mapped
	}
	s.arrives(rented, homeB, untouched)

	if err := s.l.Forget(rented); err == nil || !strings.Contains(err.Error(), "not in a home") {
		t.Errorf("a rented machine: %v", err)
	}
}

func TestAHomeGetsAnotherAddress(t *testing.T) {
	s := newPlaces(t, 0)
	check(t, s.l.Forget(homeA1))
	old := s.arrives(homeA1, rented, s.public(rented))
	addr, err := s.l.Renumber(homeA1)
	check(t, err)
	check(t, s.l.Up(t.Context())) // must keep it

	s.isLost(rented, homeA1, old)
	mapped := s.arrives(homeA1, rented, s.public(rented))
	if mapped.Addr() != addr || addr == old.Addr() || addr == s.public(homeB).Addr() {
		t.Errorf("%s became %s, want the unused address %s", old, mapped, addr)
	}
	s.arrives(rented, homeA1, mapped)
}

func TestACutTellsTheMachinesOfAHomeApart(t *testing.T) {
	s := newPlaces(t, 0)
	mapped := s.arrives(homeA1, rented, s.public(rented))
	check(t, s.l.Partition([][]int{{homeA1}}))
	s.isLost(homeA1, rented, s.public(rented))
	s.isLost(homeA1, cloud1, s.public(cloud1))
	s.isLost(rented, homeA1, mapped)
	s.arrives(rented, homeA2, s.arrives(homeA2, rented, s.public(rented)))

	check(t, s.l.Heal())
	s.arrives(rented, homeA1, mapped)
}

func TestDelayedPlacesPassUDPAndTCP(t *testing.T) {
	s := newPlaces(t, 10*time.Millisecond)
	s.arrives(rented, homeB, s.arrives(homeB, rented, s.public(rented)))

	var listener net.Listener
	check(t, s.l.Within(cloud1, func() (err error) {
		listener, err = net.Listen("tcp", ":7")
		return err
	}))
	defer listener.Close()
	var sender net.Conn
	address := s.public(cloud1).String()
	check(t, s.l.Within(homeB, func() (err error) {
		sender, err = net.DialTimeout("tcp", address, 10*time.Second)
		return err
	}))
	sent := bytes.Repeat([]byte("0123456789"), 1<<20)
	go func() {
		defer sender.Close()
		sender.Write(sent)
	}()

	receiver, err := listener.Accept()
	check(t, err)
	defer receiver.Close()
	receiver.SetReadDeadline(time.Now().Add(time.Minute))
	got, err := io.ReadAll(receiver)
	if err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes arrived: %v", len(got), len(sent), err)
	}
}
