package server

import (
	"context"
	"slices"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/daemon/server/loops"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Attach registers the calling program as a loop of this machine, and streams the loop's calls to it.
func (s *Server) Attach(ctx context.Context, req *apiv1.AttachRequest, out *connect.ServerStream[apiv1.StepCall]) error {
	if s.cfg.Programs == nil {
		return rpc.Error(api.Errorf(api.Invalid, "this peer accepts no custom loops"))
	}
	if err := api.CheckName(req.GetLoop()); err != nil {
		return rpc.Error(api.Errorf(api.SpecInvalid, "attach loop: %w", err))
	}
	if len(req.GetSteps()) > 0 && !s.declaredElsewhere(ctx, req) {
		declaring, message := auth.Declaration(ctx, req.GetLoop())
		set := changes.Set{Author: "loop-" + req.GetLoop(), Message: message, Edits: loops.StepEdits(req)}
		if _, err := s.changes.Write(declaring, set); err != nil {
			return err
		}
	}
	session, err := s.cfg.Programs.sessions.Attach(req.GetLoop())
	if err != nil {
		return rpc.Error(err)
	}
	defer s.cfg.Programs.sessions.Detach(session)
	if err := out.Send(&apiv1.StepCall{Session: session.ID}); err != nil {
		return err
	}
	s.cfg.Logger.Info("a loop is attached", "loop", req.GetLoop())
	defer s.cfg.Logger.Info("a loop is no longer attached", "loop", req.GetLoop())
	s.cfg.Driver.Post(ctx, engine.Attached{Loop: req.GetLoop()})
	for {
		select {
		case call := <-session.Calls:
			if err := out.Send(call); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// declaredElsewhere reports whether this machine is a member, which can't write, and the cluster has a program's steps already.
func (s *Server) declaredElsewhere(ctx context.Context, req *apiv1.AttachRequest) bool {
	if !s.callers.onMember() {
		return false
	}

	declared := false
	err := s.cfg.Driver.Query(ctx, func(c *peer.Core) {
		plans, fault := c.Plan(auth.PersonAuthor+"loop-"+req.GetLoop(), loops.StepEdits(req))
		declared = fault == nil && !slices.ContainsFunc(plans, func(p peer.ObjectPlan) bool { return p.Outcome.Result != "unchanged" })
	})
	return err == nil && declared
}

// Finish accepts the result of a call.
func (s *Server) Finish(_ context.Context, r *apiv1.StepResult) (*apiv1.FinishResponse, error) {
	if s.cfg.Programs != nil {
		if session, ok := s.cfg.Programs.sessions.ByID(r.GetSession()); ok {
			session.Finish(r)
			return &apiv1.FinishResponse{}, nil
		}
	}
	return nil, rpc.Error(api.Errorf(api.NotFound, "unknown session of a loop; attach again"))
}
