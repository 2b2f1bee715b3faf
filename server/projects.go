package server

import (
	"context"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/data/project"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/changes"
	"starling.dev/starling/server/internal/present"
)

// FailRevision records that the rollout of a change set has failed, and undoes it if that is asked for and safe.
func (s *Server) FailRevision(ctx context.Context, req *apiv1.FailRevisionRequest) (*apiv1.FailRevisionResponse, error) {
	out := &apiv1.FailRevisionResponse{}
	var change project.Change
	err := s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		if fault := supersededFault(ctx, c, req.GetProject(), req.GetChangeSet()); fault != nil {
			return fault
		}
		if req.GetReason() == "" && !project.HasFailedLately(c, req.GetChangeSet()) { // as after each deploy, so it has to be cheap
			return nil
		}
		r, end, fault := revisionToEnd(ctx, c, req.GetChangeSet())
		if fault != nil {
			return fault
		}

		if req.GetReason() != "" && end.Outcome != project.Failed && end.Outcome != project.Undone {
			change, fault = r.Fail(c, req.GetReason(), req.GetGoBack())
			end = change.Record
		}
		if end.Outcome == project.Failed || end.Outcome == project.Undone {
			out.Reason, out.Undone, out.Report = end.Detail, end.Outcome == project.Undone, strings.Join(r.Report(c, end), "\n")
		}
		return fault
	})
	if err != nil || change.Record.Ends == "" {
		return out, err
	}

	done, err := s.changes.Write(ctx, changes.SetOf(req.GetAuthor(), change))
	if err != nil {
		return nil, err
	}
	if out.Undone {
		s.nameRestored(ctx, done.Outcomes, change.Edits)
		out.Applied = done
	}
	return out, nil
}

// supersededFault returns the error for a change set that has lost against a concurrent one.
func supersededFault(ctx context.Context, c *peer.Core, namespace, set string) *api.Error {
	if namespace == "" || !access.CallerOf(ctx).Has(access.Need{Right: access.Read, Namespace: namespace}) {
		return nil
	}
	winner := project.Winners(c, namespace)[set]
	if winner == "" {
		return nil
	}
	const format = "change set %s was written at the same time, and has won, so this change is not in force; " +
		"see `peer history project/%s`, and deploy again if you still want it"
	return api.Errorf(api.NotInForce, format, winner, namespace)
}

// revisionToEnd returns a change set with its recorded outcome. It fails unless the caller may change all its objects.
func revisionToEnd(ctx context.Context, c *peer.Core, set string) (project.Revision, audit.Record, *api.Error) {
	r, fault := project.Find(c, set)
	if fault != nil {
		return r, audit.Record{}, fault
	}
	for _, key := range r.Keys() {
		if fault := access.CallerOf(ctx).May(access.NeedFor(access.Change, key)); fault != nil {
			return r, audit.Record{}, fault
		}
	}
	return r, r.End(c), nil
}

// revisionsOf returns the revisions of a project. entries is its history.
func revisionsOf(ctx context.Context, c *peer.Core, key api.Key, entries []*apiv1.HistoryEntry) ([]*apiv1.Revision, *api.Error) {
	if key.Namespace == "" || key.Name != "" {
		return nil, api.Errorf(api.Invalid, "only a project has such revisions; name a namespace and no object")
	}
	revisions := project.Revisions(c, key.Namespace)
	if len(revisions) == 0 {
		return nil, project.NoSuch(key.Namespace)
	}

	outcomes := project.Outcomes(c, revisions)
	for i, o := range outcomes {
		if o.Failure != "" && o.Namespace != key.Namespace && !access.CallerOf(ctx).Has(access.Need{Right: access.Read}) {
			outcomes[i].Failure = "its change set has changed other projects too"
		}
	}
	return present.Revisions(revisions, outcomes, entries), nil
}
