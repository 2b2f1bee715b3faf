package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

// ConfirmDrain returns when this machine's services send no new connections to a pod.
func (s *Server) ConfirmDrain(ctx context.Context, req *apiv1.ConfirmDrainRequest) (*apiv1.ConfirmDrainResponse, error) {
	if s.cfg.ConfirmDrain != nil {
		if err := s.cfg.ConfirmDrain(ctx, req.GetPodId(), req.GetProgress()); err != nil {
			return nil, rpc.Error(err)
		}
	}
	return &apiv1.ConfirmDrainResponse{}, nil
}

// AwaitRequests returns when the requests that this machine's sites have open at a pod have ended.
func (s *Server) AwaitRequests(ctx context.Context, req *apiv1.AwaitRequestsRequest) (*apiv1.AwaitRequestsResponse, error) {
	if s.cfg.AwaitRequests != nil {
		if err := s.cfg.AwaitRequests(ctx, req.GetPodId()); err != nil {
			return nil, rpc.Error(err)
		}
	}
	return &apiv1.AwaitRequestsResponse{}, nil
}
