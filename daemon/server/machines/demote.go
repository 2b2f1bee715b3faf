package machines

import (
	"context"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/sources"
)

// demotionPatience is how long the caller of a demotion waits to learn of it.
const demotionPatience = 5 * time.Second

// Demote makes a manager a member. Only that machine can sign the record, so the call is passed on to it.
func (r Roster) Demote(ctx context.Context, req *apiv1.DemoteMachineRequest) (*apiv1.DemoteMachineResponse, error) {
	if _, fault := r.Authors.Of(ctx, req.GetAuthor()); fault != nil {
		return nil, rpc.Error(fault)
	}

	out := &apiv1.DemoteMachineResponse{}
	var id crdt.MachineID
	err := r.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		out.View, out.Warnings = sources.View(c), admit.DemotionWarnings(c, req.GetName())
		id, fault = admit.Demotion(c, req.GetName())
		return fault
	})
	if err != nil {
		return nil, err
	}

	switch {
	case id == r.Self():
		return out, rpc.Error(r.demoteSelf(ctx, req))
	case r.Alone:
		return nil, rpc.Error(api.Errorf(api.MachineUnreachable, "the machines don't agree on which one is %s yet; try again", req.GetName()))
	}
	return out, rpc.Error(r.demoteOther(ctx, id, req))
}

func (r Roster) demoteSelf(ctx context.Context, req *apiv1.DemoteMachineRequest) error {
	if prepare := r.BeforeDemotion; prepare != nil {
		if err := prepare(ctx); err != nil {
			return err
		}
	}

	// The record is empty if another manager has taken the call. That one writes it.
	who, _ := r.Authors.Of(ctx, req.GetAuthor()) // the name is valid
	return r.Core.DemoteAs(ctx, who, r.Trail.Message(ctx, demotionRecord(req)))
}

func (r Roster) demoteOther(ctx context.Context, id crdt.MachineID, req *apiv1.DemoteMachineRequest) error {
	_, err := r.Client(id, req.GetName()).DemoteMachine(ctx, req)
	if connect.CodeOf(err) == connect.CodeUnavailable && !connect.IsWireError(err) {
		return api.Errorf(api.MachineUnreachable, "%s. Only the machine itself can sign its demotion; "+
			"if it is lost, run `peer machine remove %s`", rpc.Message(err), req.GetName())
	}
	if err != nil {
		return err
	}

	// The machine may have lied, so only its record counts.
	wait, cancel := context.WithTimeout(ctx, demotionPatience)
	defer cancel()
	for {
		isManager := true
		err := r.Core.Query(wait, func(c *peer.Core) { isManager = c.Trust().IsManager(id) })
		if err == nil && !isManager {
			r.Trail.AfterAs(ctx, req.GetAuthor(), demotionRecord(req))
			return nil
		}
		if err != nil || !syncs.After(wait, 20*time.Millisecond) {
			return api.Errorf(api.TimedOut, "%s has agreed, but its demotion has not arrived here; "+
				"if `peer machine ls` keeps showing it as a manager, run `peer machine remove %[1]s`", req.GetName())
		}
	}
}

func demotionRecord(req *apiv1.DemoteMachineRequest) audit.Record {
	return audit.Of(audit.Demotion, api.Key{Kind: "Machine", Name: req.GetName()}, "")
}
