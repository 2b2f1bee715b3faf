package deploy

import (
	"context"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
)

// AnnounceSnapshots says which snapshots a request is about to take, if it asks for any. It fails like [PlanChecked].
func AnnounceSnapshots(ctx context.Context, peer *client.Client, req *apiv1.ApplyRequest, say func(string, ...any)) error {
	if !req.GetSnapshot() {
		return nil
	}

	plan, err := PlanChecked(ctx, peer, req)
	for _, s := range plan.GetSnapshots() {
		if s.GetProblem() == "" { // the apply reports a problem
			say("taking a %s", strings.TrimSpace(text.Snapshots([]*apiv1.VolumeSnapshot{s})))
		}
	}
	return err
}

// PlanChecked plans a change set. It fails if that asks for snapshots, and the peer would ignore that.
func PlanChecked(ctx context.Context, peer *client.Client, req *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
	plan, err := peer.Plan(ctx, req)
	if err == nil && req.GetSnapshot() && !plan.GetTakesSnapshots() {
		return nil, api.Errorf(api.Invalid, "the peer of %s is too old for --snapshot; nothing was changed. Run `peer upgrade`",
			plan.GetView().GetMachine())
	}
	return plan, err
}
