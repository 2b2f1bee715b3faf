package present

import (
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// maxProblems is the number of problems that an overview lists.
const maxProblems = 200

// Overview summarizes the cluster, as far as an examination has got.
func Overview(c *peer.Core, x *explain.Examination) *apiv1.OverviewResponse {
	problems := withEffects(Problems(c, explain.Problems(x.Explainer, x.Seen)))
	shown := min(len(problems), maxProblems)
	out := &apiv1.OverviewResponse{
		View: sources.View(c), MoreProblems: uint32(len(problems) - shown), Partial: !x.Done(),
		Objects: summaries(x.Explainer, NewURLs(c, ""), x.Seen, maxNamedPods), Problems: problems[:shown],
	}
	for _, m := range c.Members() {
		out.Machines = append(out.Machines, Machine(c, m))
	}
	return out
}
