package server

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/access"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/internal/machine/observe"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Survey is like [Problems], for an alert. It sees what a viewer of a namespace may read, or with "" everything. A machine with the
// rank member causes problems only of itself, and of the objects that are placed on it.
func Survey(ctx context.Context, s *Server, namespace string) (survey explain.Survey, err error) {
	if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
		return survey, err
	}

	viewer := access.Caller{Kind: access.User, User: identity.User{Roles: []identity.Role{{Name: "viewer", Namespace: namespace}}}}
	err = s.read(ctx, func(c *peer.Core) *api.Error {
		in := inputFor(s, viewer, c)
		in.Observed = withoutHearsay(in, c.Catalog(), s.callers.isUntrusted)

		var all []engine.Seen
		for _, key := range c.Keys() {
			if in.Hidden(key) {
				continue
			}
			if seen, ok := c.See(key); ok {
				all = append(all, seen)
			}
		}

		survey = explain.NewSurvey(explain.New(c, in), all)
		survey.Took = time.Since(in.Now)
		return nil
	})
	return survey, err
}

// withoutHearsay returns the observations, with those of members about shared objects as findings about these members.
func withoutHearsay(in explain.Input, catalog *api.Catalog, isUntrusted func(machine string) bool) (list []finding.Finding) {
	for _, f := range in.Observed {
		if in.Hidden(f.Object) {
			continue // it would become visible as a machine's finding
		}
		if isUntrusted(f.Machine) && !catalog.Table(f.Object.Kind).OnMachine {
			f.Object = api.Key{Kind: "Machine", Name: f.Machine}
		}
		list = append(list, f)
	}
	return list
}
