package server

import (
	"context"
	"slices"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Attach registers the calling program as a loop of this machine, and streams the loop's calls to it.
func (s *Server) Attach(ctx context.Context, req *apiv1.AttachRequest, out *connect.ServerStream[apiv1.StepCall]) error {
	if s.cfg.Programs == nil {
		return wire.Error(api.Errorf(api.Invalid, "this peer accepts no custom loops"))
	}
	if err := api.CheckName(req.GetLoop()); err != nil {
		return wire.Error(api.Errorf(api.SpecInvalid, "attach loop: %w", err))
	}
	if len(req.GetSteps()) > 0 && !s.declaredElsewhere(ctx, req) {
		declaring, message := access.Declaration(ctx, req.GetLoop())
		if _, err := s.write(declaring, "loop-"+req.GetLoop(), message, stepEdits(req), admit.Apply); err != nil {
			return err
		}
	}
	session, err := s.cfg.Programs.attach(req.GetLoop())
	if err != nil {
		return wire.Error(err)
	}
	defer s.cfg.Programs.detach(session)
	if err := out.Send(&apiv1.StepCall{Session: session.id}); err != nil {
		return err
	}
	s.cfg.Logger.Info("a loop is attached", "loop", session.loop)
	defer s.cfg.Logger.Info("a loop is no longer attached", "loop", session.loop)
	s.cfg.Driver.Post(ctx, engine.Attached{Loop: session.loop})
	for {
		select {
		case call := <-session.calls:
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
		plans, fault := c.Plan(access.PersonAuthor+"loop-"+req.GetLoop(), stepEdits(req))
		declared = fault == nil && !slices.ContainsFunc(plans, func(p peer.ObjectPlan) bool { return p.Outcome.Result != "unchanged" })
	})
	return err == nil && declared
}

// Finish accepts the result of a call.
func (s *Server) Finish(_ context.Context, r *apiv1.StepResult) (*apiv1.FinishResponse, error) {
	if s.cfg.Programs != nil {
		if session, ok := s.cfg.Programs.byID(r.GetSession()); ok {
			session.finish(r)
			return &apiv1.FinishResponse{}, nil
		}
	}
	return nil, wire.Error(api.Errorf(api.NotFound, "unknown session of a loop; attach again"))
}

// stepEdits returns one edit for each step that a program declares. It writes a Step named LOOP-STEP.
func stepEdits(req *apiv1.AttachRequest) (edits []peer.Edit) {
	for _, st := range req.GetSteps() {
		f := api.Fields{"spec.kind": api.Str(st.GetKind()), "spec.loop": api.Str(req.GetLoop()), "spec.step": api.Str(st.GetName())}
		lists := map[string][]string{
			"after": st.GetAfter(), "before": st.GetBefore(), "requires": st.GetRequires(), "requiredBy": st.GetRequiredBy(),
			"reads": st.GetReads(), "outputs": st.GetOutputs(), "claims": st.GetClaims(), "consults": st.GetConsults(),
			"wants": st.GetWants(), "wantedBy": st.GetWantedBy(), "by": st.GetBy(), "notBy": st.GetNotBy(),
		}
		for name, list := range lists {
			if len(list) > 0 {
				f["spec."+name] = api.List(list...)
			}
		}
		if ms := st.GetTimeoutMs(); ms > 0 {
			f["spec.timeout"] = api.Duration(time.Duration(ms) * time.Millisecond)
		}
		if ms := st.GetEveryMs(); ms > 0 {
			f["spec.every"] = api.Duration(time.Duration(ms) * time.Millisecond)
		}
		if n := st.GetEntries(); n > 0 {
			f["spec.entries"] = api.Int(n)
		}
		if st.GetUndo() {
			f["spec.undo"] = api.Bool(true)
		}
		for name, value := range map[string]string{"where": st.GetWhere(), "existing": st.GetExisting(), "children": st.GetChildren()} {
			if value != "" {
				f["spec."+name] = api.Str(value)
			}
		}
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Step", Name: req.GetLoop() + "-" + st.GetName()}, Fields: f})
	}
	return edits
}
