package rig

import (
	"context"
	"fmt"
	"net/netip"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/gossip/join"
	"starling.dev/starling/peer/identity"
)

// sponsor returns a sponsor that admits newcomers, as in the daemon.
func (r *Rig) sponsor(book map[crdt.MachineID]*gossip.Transport) join.Sponsor {
	return join.Sponsor{
		Hello: func() (identity.Hello, error) { return r.Driver.Hello(public(r.name)) },
		Redeem: func(ctx context.Context, asked identity.Redemption) (identity.JoinReply, error) {
			return r.Driver.Redeem(ctx, KeyOf(r.name), asked)
		},
		Log: r.cfg.Logger,
		Peers: func(local netip.Addr) []identity.Peer {
			return []identity.Peer{{Machine: MachineID(r.name), Address: netip.AddrPortFrom(local, 1).String()}}
		},
		Where: func(id crdt.MachineID) []string { return addressOf(book, id) },
	}
}

func addressOf(book map[crdt.MachineID]*gossip.Transport, id crdt.MachineID) []string {
	if other, ok := book[id]; ok {
		return []string{fmt.Sprintf("127.0.0.1:%d", other.Port())}
	}
	return nil
}
