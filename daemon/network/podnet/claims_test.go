package podnet

import (
	"net/netip"
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/netstack"
)

// A machine gets packets for itself and its pods only, whatever it says about its addresses.
func TestMachineCannotClaimOtherAddresses(t *testing.T) {
	c := claims{cluster: netip.MustParsePrefix("fd01::/48")}
	members := map[string]crdt.MachineID{"m2": {2}, "m3": {3}}
	for _, tt := range []struct {
		prefix string
		cloud  bool
		fits   bool
	}{
		{"fd01:0:0:200::/96", false, true},
		{"fd01:0:0:300::/96", false, false}, // of m3
		{"fd01:0:0:200::/95", false, false},
		{"fd01::/48", false, false},
		{"::/0", false, false},
		{"0.0.0.0/0", false, false},
		{"fd01:0:0:300::1:7/128", false, true}, // a pod that moved
		{"fd01:0:0:300::1/128", false, false},  // m3 itself
		{"2001:db8::7/128", false, false},
		{"2001:db8::7/128", true, true},
		{"192.0.2.7/32", false, false},
	} {
		c.cloud = tt.cloud
		p := netip.MustParsePrefix(tt.prefix)
		plan := c.filter(netstack.RoutePlan{
			Routes:  []netstack.MachineRoute{{Prefix: p, Machine: "m2"}},
			Tunnels: []netstack.TunnelPeer{{Machine: "m2", Prefixes: []netip.Prefix{p}}},
		}, members)
		if len(plan.Routes) == 1 != tt.fits || len(plan.Tunnels[0].Prefixes) == 1 != tt.fits {
			t.Errorf("%s by m2: got %+v, want it taken: %t", tt.prefix, plan, tt.fits)
		}
	}
}

func TestAMembersAddressCannotFailThePlan(t *testing.T) {
	plain, zoned := netip.MustParseAddr("fe80::1"), netip.MustParseAddr("fe80::1%lo")
	plan := distrust(netstack.RoutePlan{
		Routes:  []netstack.MachineRoute{{Machine: "manager", Via: plain}, {Machine: "member", Via: plain}, {Machine: "liar", Via: zoned}},
		Tunnels: []netstack.TunnelPeer{{Machine: "member", Address: plain}, {Machine: "liar", Address: zoned}},
	}, map[string]bool{"member": true, "liar": true})

	if len(plan.Routes) != 2 || plan.Routes[0].Optional || !plan.Routes[1].Optional || len(plan.Tunnels) != 1 {
		t.Errorf("the plan is %+v", plan)
	}
}
