//go:build system

package linux_test

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"github.com/mdlayher/ndp"

	"starling.dev/starling/netstack"
)

// TestPodSendsFromItsOwnAddressesOnly shows that packets from a pod with another pod's address are
// dropped, over IPv6 and IPv4.
func TestPodSendsFromItsOwnAddressesOnly(t *testing.T) {
	c := newCluster(t, 2)
	c.routeAll()
	m, far := c.machines[0], c.machines[1]
	forger, near, server := m.attach(1), m.attach(2), m.attach(3)
	outside := far.node.IPv4.Addr()
	for _, tt := range []struct{ forged, own, to netip.Addr }{
		{near.Address, forger.Address, server.Address},
		{far.attach(1).Address, forger.Address, server.Address},
		{m.PodIPv4(near.ID), m.PodIPv4(forger.ID), outside},
	} {
		shell(t, forger.path, fmt.Sprintf("ip addr add %s/%d dev eth0 nodad", tt.forged, tt.forged.BitLen()))
		path := server.path
		if tt.to == outside {
			path = far.node.Namespace
		}
		conn := hears(t, path, tt.to)
		says(t, forger.path, tt.forged, conn, "forged")
		says(t, forger.path, tt.own, conn, "honest")
		if got := heard(t, conn); got != "honest" {
			t.Errorf("a packet from %s by the pod with %s came through: %q", tt.forged, tt.own, got)
		}
	}
}

// TestStrangersDoNotReachPodsOverIPv4 shows that a computer on the LAN can't reach pods by routing
// their IPv4 range to the machine.
func TestStrangersDoNotReachPodsOverIPv4(t *testing.T) {
	c := newCluster(t, 2)
	m, stranger := c.machines[0], c.machines[1].node
	p := m.attach(1)
	shell(t, stranger.Namespace, fmt.Sprintf("ip route add 10.63.0.0/16 via %s", m.node.IPv4.Addr()))
	conn := hears(t, p.path, m.PodIPv4(p.ID))
	says(t, stranger.Namespace, stranger.IPv4.Addr(), conn, "stranger")
	says(t, m.node.Namespace, m.node.IPv4.Addr(), conn, "machine")
	if got := heard(t, conn); got != "machine" {
		t.Errorf("the pod heard the %s first", got)
	}
}

// TestPodAdvertisesNothing shows that the machine ignores router and neighbour advertisements of
// its pods.
func TestPodAdvertisesNothing(t *testing.T) {
	c := newCluster(t, 1)
	c.routeAll()
	m := c.machines[0]
	liar, victim := m.attach(1), m.attach(2)
	// The kernel adds the routes for a new link's own addresses in the background, so these are left out.
	const learned = "ip -6 route show table all | grep -v -e 'table local' -e '^fe80::/64 '; ip -6 neigh | sort"
	before := m.sh(t, learned)
	check(t, in(t, liar.path, func() error {
		link, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		link.Name = strconv.Itoa(link.Index) // package net caches the indexes of names across namespaces
		conn, _, err := ndp.Listen(link, ndp.LinkLocal)
		if err != nil {
			return err
		}
		defer conn.Close()
		prefix := &ndp.PrefixInformation{PrefixLength: 64, OnLink: true, ValidLifetime: time.Hour, Prefix: netip.MustParseAddr("2001:db8:66::")}
		mac := &ndp.LinkLayerAddress{Direction: ndp.Target, Addr: link.HardwareAddr}
		return errors.Join(
			conn.WriteTo(&ndp.RouterAdvertisement{RouterLifetime: time.Hour, Options: []ndp.Option{prefix}}, nil, netip.IPv6LinkLocalAllNodes()),
			conn.WriteTo(&ndp.NeighborAdvertisement{Override: true, TargetAddress: victim.Address, Options: []ndp.Option{mac}}, nil, netip.IPv6LinkLocalAllNodes()),
		)
	}))
	check(t, ping(t, liar.path, netstack.MachineAddress(m.own), 8)) // the machine has processed both by now
	if after := m.sh(t, learned); after != before {
		t.Errorf("the machine believed its pod:\n%s\nbefore:\n%s", after, before)
	}
}

// hears opens a UDP socket at an address.
func hears(t *testing.T, path string, at netip.Addr) (conn *net.UDPConn) {
	t.Helper()
	check(t, in(t, path, func() (err error) {
		conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(at, 0)))
		return err
	}))
	t.Cleanup(func() { conn.Close() })
	return conn
}

// says sends a packet from an address to conn's address.
func says(t *testing.T, path string, from netip.Addr, to *net.UDPConn, word string) {
	t.Helper()
	check(t, in(t, path, func() error {
		conn, err := net.DialUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(from, 0)), to.LocalAddr().(*net.UDPAddr))
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = conn.Write([]byte(word))
		return err
	}))
}

// heard returns the first packet that conn receives.
func heard(t *testing.T, conn *net.UDPConn) string {
	t.Helper()
	check(t, conn.SetReadDeadline(time.Now().Add(patience)))
	b := make([]byte, 16)
	n, err := conn.Read(b)
	check(t, err)
	return string(b[:n])
}
