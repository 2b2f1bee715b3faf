package wireguard

import (
	"net/netip"
	"sync/atomic"
	"testing"
)

// machine is a machine with a device, in its own network namespace.
type machine struct {
	t       testing.TB
	name    string
	path    string
	address netip.Addr // on the LAN
	inside  netip.Addr // the address behind the tunnel
	private Key
	paths   Paths // for the next start; may be nil
	device  *Device
	current atomic.Pointer[Device] // device, for other goroutines
	stop    func()
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
