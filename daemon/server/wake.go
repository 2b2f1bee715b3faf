package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

// WakePod wakes a sleeping pod of this machine, and returns when it serves.
func (s *Server) WakePod(ctx context.Context, req *apiv1.WakePodRequest) (*apiv1.WakePodResponse, error) {
	if s.cfg.WakePod != nil {
		if err := s.cfg.WakePod(ctx, req.GetPodId(), req.GetOnlyStart()); err != nil {
			return nil, rpc.Error(err)
		}
	}
	return &apiv1.WakePodResponse{}, nil
}
