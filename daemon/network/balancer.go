package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	machinekind "starling.dev/starling/kinds/machine"
	poolkind "starling.dev/starling/kinds/pool"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/services"
	"starling.dev/starling/peer/turn"
)

// balancer makes this machine answer for addresses that services get from pools. Each address belongs to the
// first of the candidate machines, by rendezvous hashing. The second candidate watches the first.
type balancer struct {
	holder *linux.Holder
	watch  *watcher
	active bool // something was set that may have to be removed
	// fronts are the ports of all IPv4 addresses from pools. Every machine knows them all, so that it forwards
	// packets as soon as it takes over an address.
	fronts []netstack.Front
	failed error // why IPv4 isn't forwarded

	mine      []netip.Addr             // as of the last step
	drained   map[string]bool          // the machines that were drained then
	handovers map[netip.Addr]*handover // those of mine that belong to another machine
}

// settled reports whether the state is complete, or has had enough time to become so. Until then this machine
// answers for no new address. The kernel keeps the addresses of the previous run for about as long.
func (f *Follower) settled() bool { return f.synced || f.begun.over() }

// weigh returns all addresses from pools and those that this machine answers for, and sets which machines to
// watch. In all, an IPv4 address is replaced by its stand-in, as the table of services needs it.
func (f *Follower) weigh() (all, mine []netip.Addr) {
	b := &f.balancer
	b.fronts = nil
	handovers := map[netip.Addr]*handover{}
	connections := sync.OnceValue(f.connections)
	watch := f.neighbours()
	defer func() { b.watch.Watch(watch) }()
	if len(f.pools) == 0 && !b.active {
		return nil, nil
	}
	own, err := b.holder.Own()
	if err != nil {
		f.cfg.Log.Warn("can't compare the addresses of pools with this machine's own", "error", err)
	}
	for _, s := range f.directory.Services() {
		if len(s.External) == 0 {
			continue
		}
		candidates := f.candidates(s.Pool)
		for _, a := range s.External {
			here, first := f.answersFor(a, candidates)
			if here && f.settled() {
				mine = append(mine, a)
			} else if h := f.handoverOf(a, candidates); h != nil && h.goesOn(a, time.Now(), connections) {
				mine, handovers[a] = append(mine, a), h
			}
			if !first.IsZero() {
				watch[first] = closely
			}
			if slices.Contains(own, a) {
				continue // the tables would close the machine's own ports there
			}
			if a.Is6() {
				all = append(all, a)
				continue
			}
			all = append(all, netstack.StandIn(a))
			for _, p := range s.Ports {
				b.fronts = append(b.fronts, netstack.Front{At: netip.AddrPortFrom(a, p.Port), Protocol: p.Protocol})
			}
		}
	}

	b.mine, b.handovers, b.drained = mine, handovers, map[string]bool{}
	for name := range f.members {
		b.drained[name] = isDrained(f.machine(name))
	}
	return all, mine
}

// handoverOf returns the handover of an address that this machine loses by a drain or by the end of one, or nil. After a
// failure there is none, since two machines may be answering for the address.
func (f *Follower) handoverOf(a netip.Addr, candidates []string) *handover {
	b := &f.balancer
	if h := b.handovers[a]; h != nil || !slices.Contains(b.mine, a) {
		return h
	}

	isResumed := len(candidates) > 0 && b.drained[service.Ranked(a, candidates)[0]]
	if isResumed || isDrained(f.machine(f.cfg.Self)) {
		return &handover{}
	}
	return nil
}

func isDrained(machine *lifecycle.Object) bool {
	return machine != nil && machine.Fields.String("lifecycle.target") == api.TargetDrained
}

// connections returns those to the addresses of pools. No failure may hold up a drain.
func (f *Follower) connections() map[services.Connection]time.Duration {
	open, err := f.table.Established()
	if err != nil {
		f.cfg.Log.Warn("the addresses of pools move without waiting for their connections", "error", err)
	}
	return open
}

// heldByOthers returns the addresses of pools for which other machines say that they answer.
func (f *Follower) heldByOthers() (list []netip.Addr) {
	for _, m := range f.directory.Machines() {
		if m.Name != f.cfg.Self && !m.Silent {
			list = append(list, machinekind.PoolAddresses(f.machine(m.Name))...)
		}
	}
	return list
}

// fewNeighbours is the most neighbours that are watched closely. It keeps the number of probes from growing with the cluster.
const fewNeighbours = 4

// neighbours returns the machines whose loss matters at once, for services or for short graces, and how to watch them. In a large
// cluster, these are only some of them, and those that other machines have lost.
func (f *Follower) neighbours() map[crdt.MachineID]pace {
	watch := map[crdt.MachineID]pace{}
	if !f.directory.HasServices() && !f.failovers.exist() {
		f.balancer.watch.Suspects(nil)
		return watch
	}

	machines, pace := f.directory.Machines(), closely
	if len(machines)-1 > fewNeighbours {
		pace = loosely
	}
	all := len(machines)-1 <= turn.MaxLinks || f.cfg.Linked == nil
	alive := map[crdt.MachineID]bool{}
	for _, m := range machines {
		id := f.members[m.Name]
		alive[id] = m.Name != f.cfg.Self && !m.Silent
		if m.Name != f.cfg.Self && len(watch) < turn.MaxLinks && (all || f.cfg.Linked(id)) {
			watch[id] = pace
		}
	}
	for _, id := range f.balancer.watch.Suspects(alive) {
		watch[id] = closely
	}
	return watch
}

// Suspect makes the follower probe a member that another machine can't reach, although it may not be a neighbour.
// It is safe for concurrent use, and does not block.
func Suspect(f *Follower, id crdt.MachineID) { f.balancer.watch.Suspect(id) }

// balance applies the addresses from pools. This machine answers for its addresses last, when everything behind
// them is set up.
func (f *Follower) balance(ctx context.Context, all, mine []netip.Addr) error {
	b := &f.balancer
	if len(f.pools) == 0 && !b.active {
		return nil
	}
	b.active = len(f.pools) > 0
	if f.cfg.Answering != nil {
		f.cfg.Answering(ctx, mine)
	}
	if len(mine) > 0 {
		b.holder.Expect(f.heldByOthers())
	}
	return errors.Join(f.table.SetExternal(all, f.lookingLocal()...), b.holder.Set(mine))
}

// answersFor decides whether this machine answers for an address. If it is the second candidate, answersFor
// also returns the ID of the first, which has to be watched.
func (f *Follower) answersFor(a netip.Addr, candidates []string) (here bool, first crdt.MachineID) {
	ranked := service.Ranked(a, candidates)
	switch slices.Index(ranked, f.cfg.Self) {
	case 0:
		return true, first
	case 1:
		first = f.members[ranked[0]]
		return f.balancer.watch.Lost(first), first
	}
	return false, first
}

// candidates returns the machines that may answer for addresses of a pool: they are alive, not drained, and
// have the labels that the pool requires.
func (f *Follower) candidates(pool string) (names []string) {
	require, ok := f.pools[api.Key{Kind: "Pool", Name: pool}]
	if !ok {
		return nil
	}
	for _, m := range f.directory.Machines() {
		o := f.machine(m.Name)
		if m.Silent || isDrained(o) {
			continue
		}
		if poolkind.Mismatch(require, o) == "" {
			names = append(names, m.Name)
		}
	}
	return names
}

// machine returns the object of a member.
func (f *Follower) machine(name string) *lifecycle.Object {
	return f.machines[api.Key{Kind: "Machine", Name: name}]
}

// state describes the addresses that this machine answers for, one per line.
func (b *balancer) state() string {
	var out strings.Builder
	for _, a := range b.holder.Held() {
		fmt.Fprintf(&out, "load balancer %s\n", a)
	}
	if b.failed != nil {
		fmt.Fprintf(&out, "IPv4 leads nowhere: %v\n", b.failed)
	}
	return out.String()
}
