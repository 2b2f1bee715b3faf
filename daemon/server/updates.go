package server

import (
	"cmp"
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/updater"
	"starling.dev/starling/kinds/volume/record"
)

// Update gives the containers of a project the images that their tags have now.
func (s *Server) Update(ctx context.Context, req *apiv1.UpdateRequest) (*apiv1.ApplyResponse, error) {
	key := rpc.KeyOf(req.GetKey())
	if key.Namespace == "" || s.cfg.PlanUpdate == nil {
		return nil, rpc.Error(api.Errorf(api.Invalid, "an update needs a project, and a peer that reaches registries"))
	}
	change, err := s.cfg.PlanUpdate(ctx, key, req.GetContainers()...)
	if err != nil {
		return nil, rpc.Error(err)
	}
	if len(change.Edits) == 0 {
		return &apiv1.ApplyResponse{}, nil
	}

	change.Message = cmp.Or(req.GetMessage(), change.Message)
	change.Snapshot = !req.GetNoSnapshot()
	change.Record.Namespace, change.Record.TrialMs = key.Namespace, req.GetTrialMs()
	set := changes.SetOf(req.GetAuthor(), change)
	set.TagPrefix = record.UpdateTag
	out, err := s.changes.Write(ctx, set)
	if api.CodeOf(err) == api.Conflict {
		return nil, rpc.Error(api.Errorf(api.Overtaken, "another change of the project came first; nothing was changed. Try again"))
	}
	return out, err
}

// Commit writes a change that no person has asked for. That needs a majority of the voters to have this machine's revisions of the
// objects in basis. It checks no rights.
func Commit(ctx context.Context, s *Server, author string, change projects.Change, basis []api.Key) error {
	if change.Whole != nil && change.Whole.Settles != nil {
		return s.changes.Settle(ctx, change)
	}

	voters := updater.Voters{Read: s.read, StatusOn: s.statusOn}
	set := changes.SetOf(author, change)
	set.TagPrefix = record.UpdateTag
	set.Precondition = func(ctx context.Context) error { return voters.Confirm(ctx, basis) }

	_, err := s.changes.Write(ctx, set)
	return err
}

// statusOn is like Status, on any machine.
func (s *Server) statusOn(ctx context.Context, machine string, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	other, err := s.elsewhere(ctx, machine)
	if err != nil {
		return nil, err
	}
	if other != nil {
		return other.Status(ctx, req)
	}
	return s.ForMembers().Status(ctx, req) // which waits for no other machine
}
