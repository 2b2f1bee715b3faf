package server

import (
	"context"
	"crypto/ed25519"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/sources"
)

// Machines lists the machines as this peer sees them.
func (s *Server) Machines(ctx context.Context, _ *apiv1.MachinesRequest) (*apiv1.MachinesResponse, error) {
	out := &apiv1.MachinesResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		out.Cluster = c.Trust().Cluster().String()
		for _, m := range c.Members() {
			out.Machines = append(out.Machines, present.Machine(c, m))
		}
		return nil
	})
}

func (s *Server) self() crdt.MachineID {
	return identity.IDOf(s.cfg.Key.Public().(ed25519.PublicKey))
}

// Invite creates a token that admits one machine, and the command to run there.
func (s *Server) Invite(ctx context.Context, req *apiv1.InviteRequest) (*apiv1.InviteResponse, error) {
	return s.roster.Invite(ctx, req)
}

// RemoveMachine removes a machine from the cluster. With self, it removes this one.
func (s *Server) RemoveMachine(ctx context.Context, req *apiv1.RemoveMachineRequest) (*apiv1.RemoveMachineResponse, error) {
	return s.roster.Remove(ctx, req)
}

// DemoteMachine makes a manager a member.
func (s *Server) DemoteMachine(ctx context.Context, req *apiv1.DemoteMachineRequest) (*apiv1.DemoteMachineResponse, error) {
	return s.roster.Demote(ctx, req)
}

// ResetQuorum makes this machine the only voter.
func (s *Server) ResetQuorum(ctx context.Context, _ *apiv1.ResetQuorumRequest) (*apiv1.ResetQuorumResponse, error) {
	return s.roster.ResetQuorum(ctx)
}
