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
	d := NewDirectory()
	d.Update(Change{Machines: []Machine{manager, member}, Pods: []Pod{
		pod("1", "b", "172.16.9.9"), pod("2", "a", "172.16.9.9"), pod("3", "b", "8.8.8.8"), pod("4", "b", "172.16.7.7"),
	}})

	want := map[netip.Addr]netip.Addr{
		manager.Alias: manager.Address, member.Alias: member.Address,
		addr("172.16.9.9"): netstack.SecondAddress(manager.Address, addr("172.16.9.9")),
		addr("172.16.7.7"): netstack.SecondAddress(member.Address, addr("172.16.7.7")),
	}
	if got := d.Aliases(); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
