package follower

import (
	"context"
	"net/netip"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
)

// Each address of a pool belongs to exactly one machine, and never to a removed machine, whose object remains.
func TestAddressesAreTheMembers(t *testing.T) {
	f := &Follower{directory: service.NewDirectory()}
	f.subscribe()
	f.balancer.watch = newWatcher(func(context.Context, crdt.MachineID) error { return nil }, nil, func() {})
	f.pools[api.Key{Kind: "Pool", Name: "lan"}] = api.Fields{}
	var members []peer.MemberInfo
	for n, name := range []string{"m1", "m2", "m3", "removed"} {
		key := api.Key{Kind: "Machine", Name: name}
		f.machines[key] = &lifecycle.Object{Key: key}
		if name != "removed" {
			members = append(members, peer.MemberInfo{Machine: turn.Machine{ID: crdt.MachineID{byte(n + 1)}, Name: name}, Alive: true})
		}
	}
	f.begun = newBeginning()
	f.updateMachines(members)
	f.directory.Update(f.change)
	for n := range 64 {
		address := netip.AddrFrom4([4]byte{192, 0, 2, byte(n)})
		holders := 0
		for _, m := range members {
			f.cfg.Self = m.Name
			if here, _ := f.answersFor(address, f.candidates("lan")); here {
				holders++
			}
			if holders > 1 {
				t.Fatalf("%s has two holders", address)
			}
		}
		if holders != 1 {
			t.Errorf("%s has no holder", address)
		}
	}
}
