package present

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/alerts"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Problems converts problems, with one entry for each cause. The silenced ones come last.
func Problems(c *peer.Core, list []finding.Problem) (out []*apiv1.Problem) {
	silenced := alerts.Silenced(c.Catalog(), c.Cluster(nil), list, time.Now())
	convert := func(p finding.Problem) *apiv1.Problem {
		return &apiv1.Problem{
			Id: p.ID(), Finding: findingTo(p.Finding), Affected: uint32(len(p.Affected)), Intended: p.Intended, Silenced: silenced[p.ID()],
		}
	}

	for _, quiet := range []bool{false, true} {
		part := list
		if len(silenced) > 0 {
			part = slices.DeleteFunc(slices.Clone(list), func(p finding.Problem) bool { return silenced[p.ID()] != quiet })
		} else if quiet {
			break
		}
		for _, group := range explain.ByCause(part) {
			lead := convert(group.Problem)
			for _, effect := range group.Effects[:min(len(group.Effects), maxProblems)] {
				lead.Effects = append(lead.Effects, convert(effect))
			}
			lead.Effects = append(lead.Effects, waiting(c, group.Problem, quiet)...)
			out = append(out, lead)
		}
	}
	return out
}

// waiting returns an effect without an ID for each object that waits for a machine.
func waiting(c *peer.Core, p finding.Problem, silenced bool) (effects []*apiv1.Problem) {
	if !c.Catalog().Table(p.Object.Kind).IsMachine {
		return nil
	}
	for _, key := range p.Affected[:min(len(p.Affected), maxProblems)] {
		f := &apiv1.Finding{Object: rpc.KeyTo(key), Code: p.Code, Severity: p.Severity.String(), CauseId: p.CauseID()}
		effects = append(effects, &apiv1.Problem{Finding: f, Silenced: silenced})
	}
	return effects
}

// withEffects returns the causes and also their effects, the worst first, for clients that look for the problem of one object.
func withEffects(causes []*apiv1.Problem) []*apiv1.Problem {
	all := slices.Clone(causes)
	for _, p := range causes {
		all = append(all, p.GetEffects()...)
	}

	all = slices.DeleteFunc(all, func(p *apiv1.Problem) bool { return p.GetId() == "" })
	slices.SortStableFunc(all, func(a, b *apiv1.Problem) int {
		return cmp.Compare(finding.ParseSeverity(b.GetFinding().GetSeverity()), finding.ParseSeverity(a.GetFinding().GetSeverity()))
	})
	return all
}
