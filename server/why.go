package server

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Why returns the shortest causal chain from an object's goal to what blocks it, and the object's findings. The machines that
// work for the object run their checks first.
func (s *Server) Why(ctx context.Context, req *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	key := wire.KeyOf(req.GetKey())
	more, err := s.inspector.Investigate(ctx, key)
	if err != nil {
		return nil, err
	}

	var out *apiv1.WhyResponse
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		a, ok := s.inspector.Explainer(ctx, c, more...).Why(key)
		if !ok {
			return inspect.NoSuch(c, key)
		}
		out = answerTo(a)
		out.View = sources.View(c)
		return nil
	})
	return out, err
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
