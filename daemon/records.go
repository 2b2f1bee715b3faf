package daemon

import (
	"context"
	"time"

	"golang.org/x/sync/singleflight"

	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
)

// This file has the daemon's part in the DNS records of sites.

// entrance returns how visitors reach this machine.
func (d *Daemon) entrance() machine.Entrance {
	return machine.Entrance{
		Own: gossip.OutsideAddrs(d.mesh.Membership), Seen: gossip.SeenByManagers(d.mesh.Transport), LackedPort: d.follower.LackedSitePort(),
	}
}

// confirmMajority fails unless a majority of the voters answers. The swap changes nothing.
func (d *Daemon) confirmMajority(ctx context.Context) error {
	_, err := peer.Swap{Register: "majority"}.Do(ctx, d.core)
	return err
}

// longestRound bounds a shared round, which outlives the caller that began it.
const longestRound = 30 * time.Second

// shareRounds returns a function whose callers join the round in flight. Swaps of one register queue, and lose their patience
// meanwhile, so many sites at once would find no majority.
func shareRounds(round func(context.Context) error) func(context.Context) error {
	var flight singleflight.Group
	return func(ctx context.Context) error {
		answer := flight.DoChan("", func() (any, error) {
			shared, cancel := context.WithTimeout(context.WithoutCancel(ctx), longestRound)
			defer cancel()
			return nil, round(shared)
		})

		select {
		case result := <-answer:
			return result.Err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
