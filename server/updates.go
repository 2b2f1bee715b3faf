package server

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/data/updater"
)

// CommitUpdate writes a change of the peer's updater. It checks no rights.
func CommitUpdate(ctx context.Context, s *Server, change updater.Change) error {
	return updater.Committer{Snapshots: s.snapshots, StatusOn: s.statusOn}.Commit(ctx, change)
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
