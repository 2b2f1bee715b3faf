package present

import (
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
)

// Why converts the answer of `peer why`.
func Why(a explain.Answer) *apiv1.WhyResponse {
	out := &apiv1.WhyResponse{
		Verdict: string(a.Verdict), Sentence: a.Cause.Sentence, Fix: a.Cause.Remedy.Text, Cause: findingTo(a.Cause),
		Findings: Findings(a.Findings), Severity: finding.Worst(a.Findings).String(),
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

// Findings converts findings.
func Findings(list []finding.Finding) (out []*apiv1.Finding) {
	for _, f := range list {
		out = append(out, findingTo(f))
	}
	return out
}

func findingTo(f finding.Finding) *apiv1.Finding {
	out := observe.Encode(f)
	out.Headline, out.Detail = f.Headline()
	out.CauseId = f.Root.ID
	return out
}
