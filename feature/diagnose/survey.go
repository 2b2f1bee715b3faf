package diagnose

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/sources"
)

// Survey is like [Inspector.Problems], for an alert. It has the rights of a viewer of a namespace, or with "" of the whole cluster.
// A problem gets a separate ID if only members report it, and its object is not placed on them. The objects of forks are left out.
func (n Inspector) Survey(ctx context.Context, namespace string) (survey explain.Survey, err error) {
	if err := n.Board.Refresh(ctx, observe.Scope{}); err != nil {
		return survey, err
	}

	viewer := auth.Caller{Kind: auth.User, User: identity.User{Roles: []identity.Role{{Name: "viewer", Namespace: namespace}}}}
	var began time.Time
	input := func(c *peer.Core) explain.Input {
		in := n.inputFor(viewer, c)
		isForbidden, inFork := in.Hidden, sources.ForkMembership(c.Incarnations)
		in.Hidden = func(key api.Key) bool { return isForbidden(key) || inFork(key) }
		in.Observed, began = markHearsay(in, c.Catalog(), n.Untrusted), in.Now
		return in
	}

	err = n.examine(ctx, input, func(_ *peer.Core, x *explain.Examination) {
		if x.Done() {
			survey = explain.NewSurvey(x.Explainer, x.Seen)
			survey.Took = time.Since(began)
		}
	}, nil)
	return survey, err
}

// markHearsay returns the observations. Those of members about a shared object get the check [finding.Reported], so that they
// can't take the ID of another problem, and so that the explainer limits their number.
func markHearsay(in explain.Input, catalog *api.Catalog, isUntrusted func(machine string) bool) (list []finding.Finding) {
	for _, f := range in.Observed {
		switch {
		case in.Hidden(f.Object):
			continue // it could become visible as a machine's finding
		case !isUntrusted(f.Machine) || catalog.Table(f.Object.Kind).OnMachine:
		case f.Object.Name == "": // it concerns all objects of a kind, so the fault is the machine's
			f.Object = api.Key{Kind: "Machine", Name: f.Machine}
		case f.Layer != finding.Harm:
			continue // problems that follow from it would have no mark
		default:
			f.Check = finding.Reported
		}
		list = append(list, f)
	}
	return list
}
