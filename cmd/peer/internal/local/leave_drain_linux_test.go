package local

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	machinekind "starling.dev/starling/kinds/machine"
)

// drainingPeer is a peer whose drain has a fixed verdict.
type drainingPeer struct {
	apiv1connect.StarlingClient
	verdict string
	evicts  bool
}

func (*drainingPeer) Get(context.Context, *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	return &apiv1.GetResponse{}, nil
}

func (*drainingPeer) Volumes(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
	return &apiv1.VolumesResponse{}, nil
}

func (p *drainingPeer) Why(context.Context, *apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
	return &apiv1.WhyResponse{Verdict: p.verdict}, nil
}

func (p *drainingPeer) Apply(_ context.Context, req *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	p.evicts = p.evicts || api.Fields(req.GetEdits()[0].GetFields()).Bool(machinekind.FieldEvict)
	return &apiv1.ApplyResponse{}, nil
}

func TestALeaveThatFailsPartsNoPodFromItsDirectory(t *testing.T) {
	for verdict, leaves := range map[string]bool{"blocked": false, "converged": true} {
		synctest.Test(t, func(t *testing.T) {
			peer, cmd := &drainingPeer{verdict: verdict}, &cobra.Command{}
			cmd.SetContext(t.Context())

			err := drainSelf(cmd, &client.Client{StarlingClient: peer}, &apiv1.MachineInfo{Name: "m1"})
			if (err == nil) != leaves || peer.evicts != leaves {
				t.Errorf("%s: evicts: %t; %v", verdict, peer.evicts, err)
			}
		})
	}
}
