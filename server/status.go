package server

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/server/internal/present"
)

// statusRead collects the core's part of an answer to Status. It takes a step for the state of each object and then, if it lists
// problems, another one for those.
type statusRead struct {
	of            api.Key
	listsProblems bool
	explainer     *explain.Explainer
	keys          []api.Key

	seen []engine.Seen
	out  *apiv1.StatusResponse
}

func (s *Server) readStatus(ctx context.Context, key api.Key) (*apiv1.StatusResponse, error) {
	r := &statusRead{of: key, listsProblems: key.Kind == "" && key.Name == "" && !s.forMachines}
	begin := func(c *peer.Core) int {
		r.explainer, r.keys = s.inspector.Explainer(ctx, c), selected(c, key, "")
		r.explainer.Expect(len(r.keys))
		r.seen, r.out = make([]engine.Seen, 0, len(r.keys)), &apiv1.StatusResponse{View: sources.View(c)}
		if r.listsProblems {
			return 2 * len(r.keys)
		}
		return len(r.keys)
	}

	err := sources.Read(s.read).InSlices(ctx, sources.LongRead{Begin: begin, Step: r.step, After: r.finish})
	return r.out, err
}

func (r *statusRead) step(_ *peer.Core, i int) {
	key := r.keys[i%len(r.keys)]
	seen, ok := r.explainer.See(key)
	if !ok {
		return
	}
	if i >= len(r.keys) {
		r.explainer.Prepare(seen)
		return
	}

	state, found := present.State(seen), r.explainer.Findings(key)
	state.Findings, state.Severity = present.Findings(found), finding.Worst(found).String()
	r.seen, r.out.Objects = append(r.seen, seen), append(r.out.Objects, state)
}

func (r *statusRead) finish(c *peer.Core, done bool) *api.Error {
	if done && r.of.Name != "" && len(r.seen) == 0 {
		return inspect.NoSuch(c, r.of)
	}
	if !done || !r.listsProblems {
		return nil
	}

	if r.of.Namespace != "" { // the objects that wait for a silent machine belong to its problem
		for _, key := range selected(c, api.Key{Kind: "Machine"}, "") {
			if machine, ok := r.explainer.See(key); ok {
				r.seen = append(r.seen, machine)
			}
		}
	}
	isRemark := func(p explain.Problem) bool { return p.Severity < finding.Warning && !p.Intended }
	r.out.Problems = present.Problems(c, slices.DeleteFunc(explain.Problems(r.explainer, r.seen), isRemark))
	return nil
}
