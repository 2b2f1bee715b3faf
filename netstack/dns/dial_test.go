package dns

import (
	"net/netip"
	"testing"

	"starling.dev/starling/netstack/service"
)

func TestTheMachineAsksServersThatOnlyItCanUse(t *testing.T) {
	s := newServer(t, nil)
	pod := service.Pod{Alias: netip.MustParseAddr("172.16.7.1")}
	for _, server := range []netip.Addr{s.cfg.Address, netip.MustParseAddr("127.0.0.53"), netip.MustParseAddr("fe80::1%eth0")} {
		if s.asksItself(pod, server) {
			t.Errorf("the pod asks %s itself", server)
		}
	}
}
