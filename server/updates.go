package server

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/data/updater"
	"starling.dev/starling/peer"
	"starling.dev/starling/server/internal/changes"
	"starling.dev/starling/volumes/record"
)

// CommitUpdate writes a change of the peer's updater. It checks no rights.
func CommitUpdate(ctx context.Context, s *Server, change updater.Change) error {
	voters := updater.Voters{Read: s.read, StatusOn: s.statusOn}
	set := changes.Set{
		Author: updater.Author, Message: change.Message, Edits: []peer.Edit{change.Edit}, TagPrefix: record.UpdateTag,
		Precondition: func(ctx context.Context) error { return voters.Confirm(ctx, change.Edit.Key) },
	}
	if change.Snapshot {
		set.Snapshots = changes.AllSnapshots
	}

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
