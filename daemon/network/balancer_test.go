package network

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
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

// In a large cluster, a machine also watches a member that another one has lost, until it answers or counts as silent.
func TestMemberThatOthersHaveLostIsWatched(t *testing.T) {
	f := &Follower{directory: service.NewDirectory(), begun: newBeginning()}
	f.cfg.Self, f.cfg.Linked = "m1", func(crdt.MachineID) bool { return false }
	f.subscribe()
	var told []crdt.MachineID
	w := newWatcher(nil, nil, func() {})
	f.balancer.watch, w.onLost = w, func(id crdt.MachineID) { told = append(told, id) }
	var members []peer.MemberInfo
	for n := range byte(2 * turn.MaxLinks) {
		key := api.Key{Kind: "Machine", Name: fmt.Sprint("m", n+1)}
		f.machines[key] = &lifecycle.Object{Key: key}
		members = append(members, peer.MemberInfo{Machine: turn.Machine{ID: crdt.MachineID{n + 1}, Name: key.Name}, Alive: true})
	}
	f.change.Services = []service.Spec{{Key: api.Key{Kind: "Service", Namespace: "default", Name: "web"}}}
	step := func() (probed []crdt.MachineID) {
		f.updateMachines(members)
		f.directory.Update(f.change)
		f.change = service.Change{}
		w.Watch(f.neighbours())
		_, probed, _ = w.advance()
		return probed
	}

	dead, slow := members[1].ID, members[2].ID
	for _, id := range []crdt.MachineID{dead, slow, members[0].ID, {0xff}} {
		Suspect(f, id)
	}
	if probed := step(); len(probed) != 2 {
		t.Fatalf("the probes go to %v, want the two other members", probed)
	}
	w.note(dead, w.tick, false)
	w.note(slow, w.tick, true)
	if probed := step(); !slices.Equal(probed, []crdt.MachineID{dead}) {
		t.Errorf("the probes go to %v, want the dead member", probed)
	}
	w.note(dead, w.tick, false)
	if m, _ := f.directory.Machine("m2"); !m.Doubtful || !slices.Equal(told, []crdt.MachineID{dead}) {
		t.Errorf("the dead member is %+v, and the others were told of %v", m, told)
	}

	members[1].Alive = false
	if probed := step(); len(probed) != 0 {
		t.Errorf("the probes go to %v after the verdict", probed)
	}
}
