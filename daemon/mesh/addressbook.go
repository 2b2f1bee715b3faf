package mesh

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
)

// addressBookRound is how often the addresses are read from the log.
const addressBookRound = 10 * time.Second

// addressBook holds the address that each machine has written into the log. A member has the gossip key, so it can forge the others'
// addresses there. After a restart, when no working address is remembered, that would keep managers apart.
type addressBook struct {
	logged atomic.Pointer[map[crdt.MachineID]netip.Addr] // nil in a cluster without members
}

// complete adds a machine's logged address to those from gossip. The log has no port, so it tries the hinted ones and this machine's.
func (b *addressBook) complete(id crdt.MachineID, hinted []string, ownPort uint16) []string {
	logged := b.logged.Load()
	if logged == nil || !(*logged)[id].IsValid() {
		return hinted
	}

	ports := []uint16{ownPort}
	for _, address := range hinted {
		if at, err := netip.ParseAddrPort(address); err == nil {
			ports = append(ports, at.Port())
		}
	}

	list := slices.Clone(hinted)
	for _, port := range ports {
		if address := netip.AddrPortFrom((*logged)[id], port).String(); !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	return list
}

// lookUp returns the addresses at which the transport dials a machine. Mutual TLS shows which is right.
func (g *Mesh) lookUp(id crdt.MachineID) []string {
	return g.book.complete(id, g.Membership.StreamAddrs(id), g.cfg.StreamPort)
}

// FollowAddresses keeps the address book current.
func (g *Mesh) FollowAddresses(ctx context.Context) error {
	for {
		logged := map[crdt.MachineID]netip.Addr{}
		read := func(c *peer.Core) {
			for _, o := range c.Objects("Machine") {
				if id, listed := c.IDOf(o.Key.Name); listed {
					logged[id], _ = netip.ParseAddr(o.Select("status.address").String("status.address")) // zero before its inventory
				}
			}
		}
		if g.cfg.Verifier.Snapshot().HasRanks() && g.cfg.Core.Query(ctx, read) == nil {
			g.book.logged.Store(&logged)
		}

		if !syncs.Tick(ctx, addressBookRound) {
			return nil
		}
	}
}
