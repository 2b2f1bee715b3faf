package server

import (
	"context"

	"starling.dev/starling/api/rpc/wire"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth/access"
)

// PlanLoss says what would happen if machines died now.
func (s *Server) PlanLoss(ctx context.Context, req *apiv1.PlanLossRequest) (*apiv1.PlanLossResponse, error) {
	refusal := access.CallerOf(ctx).May(access.Need{Right: access.Read})
	switch {
	case refusal != nil && req.GetBrief(): // each `peer status` asks, and the journal is for real refusals
		return &apiv1.PlanLossResponse{}, nil
	case refusal != nil:
		return nil, wire.Error(refusal)
	case req.GetBrief() && len(req.GetLose()) == 0:
		return s.weakPoints.Get(ctx, func(ctx context.Context) (*apiv1.PlanLossResponse, error) { return s.losses.Plan(ctx, req) })
	}

	if err := s.refuseOnMember(ctx, "ask the other machines for their copies and images"); err != nil {
		return nil, wire.Error(err)
	}
	return s.losses.Plan(ctx, req)
}
