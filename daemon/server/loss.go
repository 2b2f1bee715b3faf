package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
)

// PlanLoss says what would happen if machines died now.
func (s *Server) PlanLoss(ctx context.Context, req *apiv1.PlanLossRequest) (*apiv1.PlanLossResponse, error) {
	refusal := auth.CallerOf(ctx).May(auth.Need{Right: auth.Read})
	switch {
	case refusal != nil && req.GetBrief(): // each `peer status` asks, and the journal is for real refusals
		return &apiv1.PlanLossResponse{}, nil
	case refusal != nil:
		return nil, rpc.Error(refusal)
	case req.GetBrief() && len(req.GetLose()) == 0:
		return s.weakPoints.Get(ctx, func(ctx context.Context) (*apiv1.PlanLossResponse, error) { return s.losses.Plan(ctx, req) })
	}

	if err := s.refuseOnMember(ctx, "ask the other machines for their copies and images"); err != nil {
		return nil, rpc.Error(err)
	}
	return s.losses.Plan(ctx, req)
}
