package network

import (
	"errors"
	"net/netip"
	"testing"

	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack/service"
)

// An upgrade is undone if the new program is unhealthy, so refused aliases must count.
func TestHealthShowsRefusedAliases(t *testing.T) {
	f := &Follower{directory: service.NewDirectory(), sites: &sites.Process{}, inStep: true, aliases: aliases{stale: true}}
	for _, refusal := range []error{errors.New("no room in the map"), nil} {
		f.cfg.SetAliases = func(map[netip.Addr]netip.Addr, netip.Prefix) error { return refusal }
		if err := f.translate(); !errors.Is(err, refusal) {
			t.Fatalf("translate: %v, want %v", err, refusal)
		}
		if fault, _ := f.Health(); (fault != "") != (refusal != nil) {
			t.Errorf("after the answer %v, the fault is %q", refusal, fault)
		}
	}
}
