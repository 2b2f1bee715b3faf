package present

import (
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/alerting"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/peer"
)

// Problems converts problems, with one entry for each cause. The silenced ones come last.
func Problems(c *peer.Core, list []explain.Problem) (out []*apiv1.Problem) {
	silenced := alerting.Silenced(c.Cluster(nil), list, time.Now())
	convert := func(p explain.Problem) *apiv1.Problem {
		return &apiv1.Problem{
			Id: p.ID(), Finding: findingTo(p.Finding), Affected: uint32(len(p.Affected)), Intended: p.Intended, Silenced: silenced[p.ID()],
		}
	}

	for _, quiet := range []bool{false, true} {
		part := slices.DeleteFunc(slices.Clone(list), func(p explain.Problem) bool { return silenced[p.ID()] != quiet })
		for _, group := range explain.ByCause(part) {
			lead := convert(group.Problem)
			for _, effect := range group.Effects[:min(len(group.Effects), maxProblems)] {
				lead.Effects = append(lead.Effects, convert(effect))
			}
			out = append(out, lead)
		}
	}
	return out
}
