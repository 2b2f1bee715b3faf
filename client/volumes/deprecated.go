package volumes

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/data/preflight"
)

// Apply writes a change set. If that asks for snapshots, it first says which ones are taken.
//
// Deprecated: Call the peer's Apply. If the request asks for snapshots, first check TakesSnapshots in the answer of its Plan.
func Apply(ctx context.Context, peer *client.Client, req *apiv1.ApplyRequest, say func(string, ...any)) (*apiv1.ApplyResponse, error) {
	if err := preflight.Snapshots(ctx, peer, req, say); err != nil {
		return nil, err
	}
	return peer.Apply(ctx, req)
}

// Plan plans a change set. It fails if that asks for snapshots, and the peer would ignore that.
//
// Deprecated: Call the peer's Plan, and check TakesSnapshots in its answer.
func Plan(ctx context.Context, peer *client.Client, req *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
	return preflight.Plan(ctx, peer, req)
}
