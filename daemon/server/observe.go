package server

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/peer"
)

// newBoard returns the board of findings of the server for the local socket.
func (s *Server) newBoard() *observe.Board {
	machine := observe.Check{Name: "the machine", Every: time.Minute, Run: s.cfg.Network.Findings}
	return observe.New(observe.Config{
		Checks: slices.Concat([]observe.Check{machine}, s.cfg.Checks),
		Now:    time.Now, Untrusted: func(machine string) bool { return s.callers.isUntrusted(machine) },
		Machines: func(ctx context.Context) (self string, others []string, err error) {
			err = s.read(ctx, func(c *peer.Core) *api.Error {
				self = c.Self().Name
				for _, m := range callable(c) {
					others = append(others, m.Name)
				}
				return nil
			})
			return self, others, err
		},
		Call: func(ctx context.Context, machine string, req *apiv1.ObserveRequest) (*apiv1.Observations, error) {
			other, err := s.clientOf(ctx, machine)
			if err != nil {
				return nil, err
			}
			return other.Observe(ctx, req)
		},
	})
}

// RunChecks runs this machine's checks at their intervals, and sends their findings to the other machines, until the context ends.
// Without it, the findings in the answers of Status are those of the last call of Why or Doctor.
func (s *Server) RunChecks(ctx context.Context) error { return s.board.Run(ctx) }

// AnnounceStop tells the other machines that this peer is about to end in good order, and whether its machine is going down.
func (s *Server) AnnounceStop(ctx context.Context, shutdown bool) {
	s.board.AnnounceStop(ctx, shutdown)
}

// Observe takes the findings of another member, and returns this machine's.
func (s *Server) Observe(ctx context.Context, req *apiv1.ObserveRequest) (*apiv1.Observations, error) {
	id, err := callerID(ctx)
	if err != nil {
		return nil, rpc.Error(err)
	}

	var name string
	var members []peer.MemberInfo
	if err := s.read(ctx, func(c *peer.Core) *api.Error { name, members = c.NameOf(id), callable(c); return nil }); err != nil {
		return nil, err
	}
	report, err := s.board.Serve(ctx, name, req)
	if err != nil {
		return nil, err
	}
	report.Connected = slices.DeleteFunc(report.Connected, func(other string) bool { // only an open connection proves a path
		return !slices.ContainsFunc(members, func(m peer.MemberInfo) bool { return m.Name == other && m.Connected })
	})
	return report, nil
}

// Doctor reports problems on this machine that keep the cluster from working.
func (s *Server) Doctor(ctx context.Context, _ *apiv1.DoctorRequest) (*apiv1.DoctorResponse, error) {
	out := &apiv1.DoctorResponse{}
	self, _, err := s.allAround(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	found, err := s.inspector.Doctor(ctx, self, s.forMachines)
	out.Findings = observe.Report(found)
	return out, err
}
