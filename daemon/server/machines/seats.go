package machines

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
)

// A removed machine stops voting at once, and keeps its seat until a majority has chosen the next voters. So voters go one at a time.

const (
	// resignPatience suffices for six voters that leave at once.
	resignPatience = 30 * time.Second
	// removalPatience is short, since the machine may have been stolen.
	removalPatience = 10 * time.Second
)

// resign gives up this machine's seat, and waits until the other voters decide without it.
func (r Roster) resign(ctx context.Context) error {
	r.Core.Post(ctx, peer.Resign{Lasts: 2 * resignPatience})

	isSuccessor := func(m peer.MemberInfo) bool { return m.ID != r.Self() && m.Reached && !m.Member }
	hasResigned := func(c *peer.Core) bool {
		_, isVoter := c.Voters().Seat(r.Self())
		return !isVoter
	}
	isNeedless := func(c *peer.Core) bool {
		return !c.Trust().IsManager(r.Self()) || !slices.ContainsFunc(c.Members(), isSuccessor)
	}
	if r.awaitVoters(ctx, resignPatience, isNeedless, hasResigned) {
		return nil
	}
	return rpc.Error(api.Errorf(api.TimedOut, "the other voters have not taken over from this machine, so it has not left; "+
		"start or remove the voters that `peer machine ls -o wide` shows as silent, and try again"))
}

// awaitEarlierRemovals waits until the removed machines have lost their seats, if that may take the vote of a machine. The removal of
// that one goes ahead in any case.
func (r Roster) awaitEarlierRemovals(ctx context.Context, machine crdt.MachineID) {
	isNeedless := func(c *peer.Core) bool {
		return !slices.ContainsFunc(c.Members(), func(m peer.MemberInfo) bool { return m.ID == machine && m.Voter && m.Reached })
	}
	areSeatless := func(c *peer.Core) bool {
		return !slices.ContainsFunc(c.Voters().Machines(), func(id crdt.MachineID) bool { return !c.Trust().IsManager(id) })
	}
	r.awaitVoters(ctx, removalPatience, isNeedless, areSeatless)
}

// awaitVoters waits until the voters are as wanted, and decide. It reports false if its patience ends first. It does not wait if that
// is needless, or if there is no majority to lose.
func (r Roster) awaitVoters(ctx context.Context, patience time.Duration, isNeedless, areAsWanted func(*peer.Core) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		var skips, wanted bool
		err := r.Core.Query(ctx, func(c *peer.Core) {
			able, need := c.Quorum()
			skips = able < need || isNeedless(c)
			wanted = areAsWanted(c)
		})
		if skips || (wanted && r.votersDecide(ctx)) {
			return true
		}
		if err != nil || !syncs.After(ctx, 50*time.Millisecond) {
			return false
		}
	}
}

// votersDecide reports whether a majority answers. New voters do so only once they have the registers of the previous ones.
func (r Roster) votersDecide(ctx context.Context) bool {
	_, err := peer.Swap{Register: "probe"}.Do(ctx, r.Core) // it stays empty, and so expires
	return err == nil
}
