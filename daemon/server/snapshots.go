package server

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/past"
	"starling.dev/starling/feature/volumes"
)

// TakeSnapshot takes a snapshot of a volume whose home is this machine, or says what that would cost.
func (s *Server) TakeSnapshot(ctx context.Context, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error) {
	key := rpc.KeyOf(req.GetKey())
	if req.GetFork() != "" {
		out, err := s.copyForFork(ctx, key, req)
		return out, rpc.Error(err)
	}
	if req.GetTimed() {
		at, err := volumes.TakeTimed(ctx, s.cfg.Volumes, key, req.GetTag())
		return &apiv1.VolumeSnapshot{TimeMs: max(at.UnixMilli(), 0), Kind: string(past.Timed)}, rpc.Error(err)
	}
	if req.GetData() != "" {
		kept, err := volumes.KeepPast(ctx, s.cfg.Volumes, key, req.GetData(), req.GetTag())
		return &apiv1.VolumeSnapshot{Name: kept.Name, TimeMs: kept.Time.UnixMilli()}, rpc.Error(err)
	}
	if req.GetTag() != "" {
		kept, err := volumes.TakeSnapshot(ctx, s.cfg.Volumes, key, req.GetTag())
		return &apiv1.VolumeSnapshot{Name: kept.Name, TimeMs: kept.Time.UnixMilli()}, rpc.Error(err)
	}

	cost, err := volumes.SnapshotCost(ctx, s.cfg.Volumes, key)
	out := &apiv1.VolumeSnapshot{Used: cost.Used, Copied: cost.Copied, Needs: cost.Needs, Spare: cost.Spare, Evicts: cost.Evicts}
	return out, rpc.Error(err)
}

// takeSnapshotOn is like TakeSnapshot, on any machine.
func (s *Server) takeSnapshotOn(ctx context.Context, machine string, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error) {
	other, err := s.elsewhere(ctx, machine)
	if err != nil {
		return nil, err
	}
	if other != nil {
		return other.TakeSnapshot(ctx, req)
	}
	return s.TakeSnapshot(ctx, req)
}
