package server

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer"
)

// onMember reports whether this machine has the rank member.
func (c callers) onMember() bool {
	if c.trust == nil {
		return false
	}
	self, _ := c.trust().ByID(c.self())
	return self.Member
}

// refuseOnMember returns an error that names a manager if this machine is a member. action completes "only managers can".
func (s *Server) refuseOnMember(ctx context.Context, action string) error {
	if !s.callers.onMember() {
		return nil
	}
	return s.read(ctx, func(c *peer.Core) *api.Error { return peer.RefuseOnMember(c, action) })
}

// peopleGate returns the gate for a kind of people. On a member, it also refuses the calls that only a manager can serve.
func (s *Server) peopleGate(kind auth.Callers) auth.Gate {
	gate := s.callers.gate(kind)
	gate.NeedManager = func(ctx context.Context, action string) error { return s.refuseOnMember(ctx, action) }
	return gate
}

// isUntrusted reports whether a machine has the rank member.
func (c callers) isUntrusted(machine string) bool {
	if c.trust == nil {
		return false
	}
	m, _ := c.trust().ByName(machine)
	return m.Member
}

// doubts reports whether the claims of a machine need a check. The answer to another machine has only this one's claims.
func (s *Server) doubts(machine string) bool { return !s.forMachines && s.callers.isUntrusted(machine) }
