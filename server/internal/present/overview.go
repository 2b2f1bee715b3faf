package present

import (
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/peer"
)

// maxProblems is the number of problems that an overview lists.
const maxProblems = 200

// Overview summarizes the cluster, as far as an examination has got.
func Overview(c *peer.Core, x *explain.Examination) *apiv1.OverviewResponse {
	problems := explain.Problems(x.Explainer, x.Seen)
	shown := min(len(problems), maxProblems)
	out := &apiv1.OverviewResponse{
		View: sources.View(c), Objects: summaries(x.Explainer, x.Seen), MoreProblems: uint32(len(problems) - shown), Partial: !x.Done(),
	}
	for _, p := range problems[:shown] {
		out.Problems = append(out.Problems, &apiv1.Problem{
			Id: p.ID(), Finding: observe.Encode(p.Finding), Affected: uint32(len(p.Affected)), Intended: p.Intended,
		})
	}
	for _, m := range c.Members() {
		out.Machines = append(out.Machines, Machine(c, m))
	}
	return out
}
