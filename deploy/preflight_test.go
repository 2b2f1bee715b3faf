package deploy

import (
	"context"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// older is a peer that knows nothing of snapshots.
type older struct{ apiv1connect.StarlingClient }

func (older) Plan(context.Context, *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
	return &apiv1.PlanResponse{}, nil
}

func TestAnOlderPeerIsRefusedOnlyForSnapshots(t *testing.T) {
	for _, asks := range []bool{true, false} {
		err := AnnounceSnapshots(t.Context(), &client.Client{StarlingClient: older{}}, &apiv1.ApplyRequest{Snapshot: asks}, t.Logf)
		if refused := err != nil && api.CodeOf(err) == api.Invalid; refused != asks {
			t.Errorf("with snapshot: %t, got %v; want a refusal: %[1]t", asks, err)
		}
	}
}
