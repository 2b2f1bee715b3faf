//go:build system

package clat_test

import (
	"net"
	"net/netip"
	"strconv"
	"testing"
)

// The server has addresses in the NAT64's range, among them those that earlier releases took for themselves.
func TestTheRangeHidesNoNetwork(t *testing.T) {
	w := newWorld(t, 1, 1500)
	led, err := w.device.Lead([]netip.Addr{podAddress(9)})
	check(t, err)
	w.router.ip("route add 10.62.0.0/16 via " + serverIP)
	port := strconv.Itoa(w.server.serveTCP(func(net.Conn) {}))
	reaches := func(address string) {
		t.Helper()
		w.server.ip("addr replace " + address + "/32 dev eth0")
		if _, err := w.machine.hears("tcp4", net.JoinHostPort(address, port), patience); err != nil {
			t.Errorf("the machine does not reach %s: %v", address, err)
		}
	}
	for _, address := range []string{"10.62.0.1", "10.62.0.2", "10.62.5.5", "10.62.200.5"} {
		reaches(address)
	}

	w.machine.ip("route add 10.62.0.0/16 dev slnat64 proto 83") // as an earlier release leaves it
	_, err = w.device.Lead(nil)
	check(t, err)
	check(t, w.device.RemoveUnusedRoutes())
	reaches("10.62.5.5")
	reaches(led[podAddress(9)].String())
	if _, err := w.pods[0].hears("tcp4", net.JoinHostPort(serverIP, port), patience); err != nil {
		t.Errorf("the pod has lost its routes: %v", err)
	}
}
