package server

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// Rollback restores an earlier spec of one object or a revision of a project, or undoes a whole change set.
func (s *Server) Rollback(ctx context.Context, req *apiv1.RollbackRequest) (*apiv1.ApplyResponse, error) {
	var change rollback.Change
	out, err := s.changes.WritePlanned(ctx, func() (changes.Set, error) {
		err := s.read(ctx, func(c *peer.Core) (fault *api.Error) {
			change, fault = rollbackOf(ctx, c, req)
			change.Edits = rollback.WithVersions(c, change.Edits)
			return fault
		})
		return setOfRollback(req, change), err
	})
	if err != nil {
		return nil, err
	}

	out.Warnings = append(out.Warnings, change.Warnings...)
	s.nameRestored(ctx, out.Outcomes, change.Edits)
	return out, nil
}

func setOfRollback(req *apiv1.RollbackRequest, change rollback.Change) changes.Set {
	set := changes.Set{Author: req.GetAuthor(), Message: cmp.Or(req.GetMessage(), change.Message), Edits: change.Edits, Mode: change.Mode}
	set.Record.Note = audit.Note{Rollback: true, Restores: change.Restores, Undoes: change.Undoes}
	return set
}

func rollbackOf(ctx context.Context, c *peer.Core, req *apiv1.RollbackRequest) (rollback.Change, *api.Error) {
	if set := req.GetChangeSet(); set != "" {
		var only []api.Key
		for _, key := range req.GetOnly() {
			only = append(only, rpc.KeyOf(key))
		}
		return rollback.OfSet(c, set, only)
	}

	key := rpc.KeyOf(req.GetKey())
	if key.Kind == "" && key.Name == "" && key.Namespace != "" {
		if fault := auth.CallerOf(ctx).May(auth.NeedFor(auth.Change, key)); fault != nil {
			return rollback.Change{}, fault
		}
		return projects.Restore(c, key.Namespace, req.GetTo())
	}
	o, fault := newest(c, key)
	if fault != nil {
		return rollback.Change{}, fault
	}
	return rollback.OfObject(c, key, o, req.GetTo())
}

// RollbackWithData restores the specs and the data from before a change set with snapshots, or only says what that would do.
func (s *Server) RollbackWithData(ctx context.Context, req *apiv1.RollbackWithDataRequest) (*apiv1.RollbackWithDataResponse, error) {
	change, out, err := s.restorer.Plan(ctx, req.GetRollback(), !req.GetPlan())
	if err != nil || req.GetPlan() {
		return out, err
	}

	out.Applied, err = s.changes.Write(ctx, setOfRollback(req.GetRollback(), change))
	if err != nil {
		return nil, err
	}
	out.Applied.Warnings = append(out.Applied.Warnings, change.Warnings...)
	out.Applied.Outcomes = slices.DeleteFunc(out.Applied.Outcomes, func(o *apiv1.Outcome) bool {
		return !slices.ContainsFunc(out.Specs, func(spec *apiv1.Outcome) bool { return rpc.KeyOf(spec.GetKey()) == rpc.KeyOf(o.GetKey()) })
	})
	return out, nil
}

// nameRestored adds to the outcomes of a rollback which revisions are back, and what that has changed.
func (s *Server) nameRestored(ctx context.Context, outcomes []*apiv1.Outcome, edits []peer.Edit) {
	for _, out := range outcomes {
		key := rpc.KeyOf(out.GetKey())
		i := slices.IndexFunc(edits, func(e peer.Edit) bool { return e.Key == key && e.Restores > 0 })
		if i < 0 || out.GetResult() == "unchanged" {
			continue
		}
		out.Restored = strconv.FormatUint(edits[i].Restores, 10)

		var o *crdt.Object
		err := s.read(ctx, func(c *peer.Core) (fault *api.Error) {
			o, fault = newest(c, key)
			return fault
		})
		if err == nil && out.GetResult() == "changed" { // the rollback is written, so an error only costs the details
			out.Changes = present.Changes(o, out.GetChange())
		}
	}
}
