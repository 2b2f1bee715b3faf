package service

import (
	"maps"
	"net/netip"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
)

func TestAMemberTakesNoAliasOfOthers(t *testing.T) {
	addr := netip.MustParseAddr
	manager := Machine{Name: "a", Address: addr("fd00:0:0:a::1"), Alias: addr("172.16.0.1")}
	member := Machine{Name: "b", Address: addr("fd00:0:0:b::1"), Alias: addr("172.16.0.2")}
	pod := func(id, home, alias string) Pod {
		return Pod{Key: api.Key{Kind: "Pod", Name: id}, ID: id, Home: home, Alias: addr(alias), Untrusted: home == member.Name}
	}
	other, copied := Machine{Name: "c", Address: addr("fd00:0:0:c::1"), Alias: addr("172.16.0.3")}, pod("0", "c", "172.16.7.7")
	copied.Untrusted, copied.AliasDistance = true, 1000
	d := NewDirectory()
	d.Update(Change{Machines: []Machine{manager, member, other}, Pods: []Pod{
		pod("1", "b", "172.16.9.9"), pod("2", "a", "172.16.9.9"), pod("3", "b", "8.8.8.8"), pod("4", "b", "172.16.7.7"), copied,
	}})

	want := map[netip.Addr]netip.Addr{
		manager.Alias: manager.Address, member.Alias: member.Address, other.Alias: other.Address,
		addr("172.16.9.9"): netstack.SecondAddress(manager.Address, addr("172.16.9.9")),
		addr("172.16.7.7"): netstack.SecondAddress(member.Address, addr("172.16.7.7")),
	}
	if got := d.Aliases(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAMemberTakesNoAddressOfAManagersPod(t *testing.T) {
	address := netip.MustParseAddr("fd00:0:0:b::7")
	moved := Pod{Key: api.Key{Kind: "Pod", Name: "moved"}, ID: "2", Address: address}
	liar := Pod{Key: api.Key{Kind: "Pod", Name: "liar"}, ID: "1", Address: address, Untrusted: true}

	for _, pods := range [][]Pod{{moved, liar}, {liar, moved}} {
		d := NewDirectory()
		for _, p := range pods {
			d.Update(Change{Pods: []Pod{p}})
		}
		if owner, _ := d.Owner(address); owner.Pod.Key != moved.Key {
			t.Errorf("the address belongs to %s", owner.Pod.Key)
		}
	}
}
