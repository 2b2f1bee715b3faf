package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

// Tunnels returns the state of this machine's tunnels, as this machine sees them.
func (s *Server) Tunnels(ctx context.Context, _ *apiv1.TunnelsRequest) (*apiv1.TunnelsResponse, error) {
	out, err := s.cfg.Network.Tunnels(ctx)
	return out, rpc.Error(err)
}

func (s *Server) tunnelsOf(ctx context.Context, machine string) (*apiv1.TunnelsResponse, error) {
	other, err := s.elsewhere(ctx, machine)
	if err != nil {
		return nil, err
	}
	if other == nil {
		return s.Tunnels(ctx, nil)
	}
	return other.Tunnels(ctx, &apiv1.TunnelsRequest{})
}
