package server

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Why returns the shortest causal chain from an object's goal to what blocks it, and the object's findings. The machines that
// work for the object run their checks first.
func (s *Server) Why(ctx context.Context, req *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	key := wire.KeyOf(req.GetKey())
	var scope observe.Scope
	var silent []peer.MemberInfo
	isMachine := false
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		scope.Machines, scope.All = s.explainer(ctx, c).Machines(key)
		isMachine = c.Catalog().Table(key.Kind).IsMachine
		silent = slices.DeleteFunc(slices.Clone(c.Members()), func(m peer.MemberInfo) bool { return m.Alive })
		return nil
	})
	if err != nil {
		return nil, err
	}

	dead := make(chan []finding.Finding, 1)
	concerned := slices.DeleteFunc(slices.Clone(silent), func(m peer.MemberInfo) bool { return !slices.Contains(scope.Machines, m.Name) })
	go func() { dead <- knock(ctx, s.cfg, concerned) }()

	var tunnels []finding.Finding
	if isMachine {
		tunnels = s.tunnelFaults(ctx, key)
	}
	if isMachine || (len(silent) > 0 && !scope.All) {
		err = s.board.Synchronize(ctx)
	}
	if err == nil {
		err = s.refreshFor(ctx, key, scope)
	}
	if err != nil {
		return nil, err
	}

	more := append(tunnels, <-dead...)
	var out *apiv1.WhyResponse
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		a, ok := s.explainer(ctx, c, more...).Why(key)
		if !ok {
			return noSuch(c, key)
		}
		out = answerTo(a)
		out.View = sources.View(c)
		return nil
	})
	return out, err
}

// explainer returns an explainer that has the machines' findings, and some more.
func (s *Server) explainer(ctx context.Context, c *peer.Core, more ...finding.Finding) *explain.Explainer {
	return explain.New(c, s.inputFor(access.CallerOf(ctx), c, more...))
}

// inputFor returns the data that an explanation for a caller needs beside the core.
func (s *Server) inputFor(caller access.Caller, c *peer.Core, more ...finding.Finding) explain.Input {
	var broken []finding.Finding
	for _, m := range c.Members() {
		if m.Alive {
			s.board.Returned(m.Name, m.Since)
		} else {
			broken = append(broken, s.board.BrokenPath(c.Self().Name, m.Name, m.Since)...)
		}
	}

	observed := slices.Concat(s.board.Credible(s.board.All(c.Self().Name), machineOf(c)), more, broken)
	return explain.Input{
		Now: time.Now(), Observed: withoutExplainedDeaths(observed), Unsaved: s.cfg.Driver.Unsaved(),
		Hidden: func(key api.Key) bool { return !caller.Has(access.NeedFor(access.Read, key)) },
	}
}

func answerTo(a explain.Answer) *apiv1.WhyResponse {
	out := &apiv1.WhyResponse{
		Verdict: string(a.Verdict), Sentence: a.Cause.Sentence, Fix: a.Cause.Remedy.Text, Cause: observe.Encode(a.Cause),
		Findings: findingsTo(a.Findings), Severity: finding.Worst(a.Findings).String(),
		Description: a.Description, LastEdit: a.LastEdit,
	}
	for _, l := range a.Chain {
		out.Chain = append(out.Chain, &apiv1.WhyLink{Step: stepTo(l.Of.Kind.Graph, l.StepState), Relation: l.Why})
	}
	for _, f := range a.Findings {
		out.Beside = append(out.Beside, &apiv1.Fault{Sentence: f.Sentence, Fix: f.Remedy.Text, Code: f.Code})
	}
	return out
}

func findingsTo(list []finding.Finding) (out []*apiv1.Finding) {
	for _, f := range list {
		out = append(out, observe.Encode(f))
	}
	return out
}

// refreshFor runs the checks of the machines in a scope. If their findings involve the servers of an object, those machines follow.
func (s *Server) refreshFor(ctx context.Context, key api.Key, scope observe.Scope) error {
	if err := s.board.Refresh(ctx, scope); err != nil || scope.All {
		return err
	}

	var further []string
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		further, _ = s.explainer(ctx, c).Machines(key)
		return nil
	})
	further = slices.DeleteFunc(further, func(name string) bool { return slices.Contains(scope.Machines, name) })
	if err != nil || len(further) == 0 {
		return err
	}
	return s.board.Refresh(ctx, observe.Scope{Machines: further})
}
