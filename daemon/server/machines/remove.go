package machines

import (
	"context"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/sources"
)

// Remove removes a machine from the cluster. With self, it removes this one.
func (r Roster) Remove(ctx context.Context, req *apiv1.RemoveMachineRequest) (*apiv1.RemoveMachineResponse, error) {
	if _, fault := r.Authors.Of(ctx, req.GetAuthor()); fault != nil {
		return nil, rpc.Error(fault)
	}
	if n, limit := len(req.GetReason()), identity.MaxReason; n > limit {
		return nil, rpc.Error(api.Errorf(api.TooLarge, "the reason has %d bytes, and the limit is %d; nothing was changed", n, limit))
	}

	out := &apiv1.RemoveMachineResponse{}
	remove := identity.Remove{Reason: req.GetReason()}
	var record audit.Record
	prepare := func(c *peer.Core) (fault *api.Error) {
		out.View = sources.View(c)
		if remove.Machine, fault = machineToRemove(c, req); fault != nil {
			return fault
		}

		remove.Cut = c.CutOf(remove.Machine)
		record = audit.Of(audit.Removal, api.Key{Kind: "Machine", Name: c.NameOf(remove.Machine)}, remove.Reason)
		return destruction.Consent{Confirmed: req.GetConfirmed() || req.GetSelf()}.Require(destruction.OfRemoval(c, req.GetName()))
	}
	if err := r.Read(ctx, prepare); err != nil {
		return nil, err
	}

	self := remove.Machine == r.Self()
	if self {
		if err := r.resign(ctx); err != nil {
			return nil, err
		}
		r.Trail.AfterAs(ctx, req.GetAuthor(), record) // a removed machine can't write
	} else {
		r.awaitEarlierRemovals(ctx, remove.Machine)
	}
	if err := r.Read(ctx, prepare); err != nil { // the cut must be recent
		return nil, err
	}

	err := r.Core.Manage(ctx, func(log *identity.Log, now time.Time) error {
		_, err := log.RemoveMachine(r.Key, identity.ClockAt(now), remove)
		return err
	})
	if err == nil && !self {
		r.Trail.AfterAs(ctx, req.GetAuthor(), record)
	}
	return out, rpc.Error(err)
}

func machineToRemove(c *peer.Core, req *apiv1.RemoveMachineRequest) (crdt.MachineID, *api.Error) {
	name := req.GetName()
	if req.GetSelf() {
		name = c.Self().Name
	}

	id, ok := c.IDOf(name)
	switch {
	case !ok:
		return id, api.Errorf(api.NotFound, "this cluster has no machine %q; list them with `peer machine ls`", name)
	case req.GetSelf():
	case len(c.Members()) == 1:
		return id, api.Errorf(api.Invalid, "%s is the cluster's last machine; to end the cluster, run `peer leave` there", name)
	case !c.Trust().IsManager(c.Self().ID):
		return id, peer.RefuseOnMember(c, "remove machines")
	}
	return id, c.Trust().RefuseLastManager(id) // before a removal of this machine is recorded
}

// ResetQuorum makes this machine the only voter. Other machines become voters again one by one.
func (r Roster) ResetQuorum(ctx context.Context) (*apiv1.ResetQuorumResponse, error) {
	out := &apiv1.ResetQuorumResponse{}
	var seat identity.Seat
	err := r.Read(ctx, func(c *peer.Core) *api.Error {
		out.View, seat = sources.View(c), c.Seat()
		if lost := c.LostVoters(); len(lost) > 0 {
			return api.Errorf(api.MachineUnreachable, "voters can't be reached: %s; if they are permanently lost, make sure that they are off, and remove each with `peer machine remove` first",
				strings.Join(lost, ", "))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := r.Trail.Before(ctx, audit.Record{Action: "machine reset-quorum"}); err != nil {
		return nil, rpc.Error(err)
	}
	err = r.Core.Manage(ctx, func(log *identity.Log, now time.Time) error {
		return log.ResetVoters(r.Key, identity.ClockAt(now), seat.Token)
	})
	return out, rpc.Error(err)
}
