package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/maintenance"
)

// AwaitMaintenance returns when the sites of all machines that answer enforce a switch of maintenance. Another machine asks only this one.
func (s *Server) AwaitMaintenance(ctx context.Context, req *apiv1.AwaitMaintenanceRequest) (*apiv1.AwaitMaintenanceResponse, error) {
	here := maintenance.Machine{Read: s.read, Enforce: s.cfg.EnforceMaintenance}
	if s.forMachines {
		return &apiv1.AwaitMaintenanceResponse{}, rpc.Error(here.Await(ctx, req))
	}

	return maintenance.Confirm(ctx, s.read, req, func(ctx context.Context, machine string) error {
		other, err := s.elsewhere(ctx, machine)
		if err != nil {
			return err
		}
		if other == nil {
			return here.Await(ctx, req)
		}
		_, err = other.AwaitMaintenance(ctx, req)
		return err
	})
}
