package volumes

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// restoring is a peer whose only volume waits for its pods to stop.
type restoring struct{ apiv1connect.StarlingClient }

func (restoring) Status(context.Context, *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	o := &apiv1.Object{Fields: map[string]string{"lifecycle.restore": `["id","1"]`, "lifecycle.request": `["m1","","snapshot:a"]`}}
	return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Object: o}}}, nil
}

func (restoring) Volumes(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
	return &apiv1.VolumesResponse{}, nil
}

func (restoring) Why(context.Context, *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	return &apiv1.WhyResponse{Chain: []*apiv1.WhyLink{{Step: &apiv1.StepStatus{Message: "its pods are stopping"}}}}, nil
}

func TestARestoreNamesTheVolumeThatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		var said string
		v := Volume{Peer: &client.Client{StarlingClient: restoring{}}, Key: &apiv1.Key{Kind: "Volume", Namespace: "shop", Name: "db"}}
		v.Say = func(format string, args ...any) {
			said = fmt.Sprintf(format, args...)
			interrupt()
		}

		if err := v.AwaitRestore(ctx); err == nil || said != "volume/shop/db: its pods are stopping" {
			t.Errorf("it says %q, and ends with %v", said, err)
		}
	})
}
