package server

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// statusRead collects the core's part of an answer to Status. It takes a step for the state of each object and then, if it lists
// problems, another one for those.
type statusRead struct {
	req           *apiv1.StatusRequest
	of            api.Key
	listsProblems bool
	explainer     *explain.Explainer
	keys          []api.Key

	seen []engine.Seen
	out  *apiv1.StatusResponse
}

func (s *Server) readStatus(ctx context.Context, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	key := rpc.KeyOf(req.GetKey())
	r := &statusRead{req: req, of: key, listsProblems: key.Kind == "" && key.Name == "" && !s.forMachines}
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

	r.seen = append(r.seen, seen)
	found := r.explainer.Findings(key)
	if r.req.GetOmitObjects() {
		return
	}

	state := present.State(seen)
	state.Findings, state.Severity = present.Findings(found), finding.Worst(found).String()
	r.out.Objects = append(r.out.Objects, state)
}

func (r *statusRead) finish(c *peer.Core, done bool) *api.Error {
	if done && r.of.Name != "" && len(r.seen) == 0 {
		return diagnose.NoSuch(c, r.of)
	}
	if done && r.req.GetApps() {
		r.out.Apps = r.apps(c)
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
	isRemark := func(p finding.Problem) bool { return p.Severity < finding.Warning && !p.Intended }
	r.out.Problems = present.Problems(c, slices.DeleteFunc(explain.Problems(r.explainer, r.seen), isRemark))
	return nil
}

func (r *statusRead) apps(c *peer.Core) []*apiv1.Summary {
	urls := present.NewURLs(c, r.of.Namespace)
	if r.of.Name == "" {
		return present.Apps(r.explainer, urls, r.seen)
	}

	named := r.seen[0]
	var pods []engine.Seen
	if key := named.Object.Key; named.Kind.Table.Children != "" {
		for _, child := range selected(c, api.Key{Kind: "Pod", Namespace: key.Namespace}, key.String()) {
			if pod, ok := r.explainer.See(child); ok {
				pods = append(pods, pod)
			}
		}
	}
	return []*apiv1.Summary{present.Summary(r.explainer, urls, named, pods)}
}
