package volumes

import (
	"context"
	"testing"
	"testing/synctest"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/volume"
)

// replacing is a peer whose volume with failover goes from term 1 to term 2 with any write.
type replacing struct {
	apiv1connect.StarlingClient
	// note is that of the claim of term 2.
	note    string
	view    *apiv1.View
	written bool
}

func (p *replacing) Status(context.Context, *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	status := api.Fields{"status.claims.m1.machine": `"m1"`, "status.claims.m1.term": "1", "status.claims.m1.leased": "true"}
	if p.written {
		status["status.claims.m1.term"] = "2"
		status["status.claims.m1.note"] = api.Str(p.note)
	}
	o := &apiv1.Object{Fields: api.Fields{volume.FieldRestore: api.List("id", "1")}, Status: status}
	return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Object: o}}}, nil
}

func (p *replacing) Apply(context.Context, *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	p.written = true
	return &apiv1.ApplyResponse{}, nil
}

func (p *replacing) Volumes(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
	return &apiv1.VolumesResponse{View: p.view}, nil
}

func TestARequestForOtherDataSucceedsOnlyIfItIsInForce(t *testing.T) {
	silent := map[string]int64{"m3": 1}
	for name, c := range map[string]struct {
		peer replacing
		want string
	}{
		"carried out":     {replacing{view: &apiv1.View{Voters: 3, Majority: 2}}, ""},
		"a silent voter":  {replacing{view: &apiv1.View{Voters: 2, Majority: 2, Unreachable: []string{"m3"}, SilentSinceMs: silent}}, ""},
		"failed over":     {replacing{note: "failed over from m2; failover 1"}, api.NotInForce},
		"just cut off":    {replacing{view: &apiv1.View{Voters: 3, Majority: 2, Unreachable: []string{"m2", "m3"}}}, api.NotInForce},
		"in the minority": {replacing{view: &apiv1.View{Voters: 1, Majority: 2}}, api.NotInForce},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := Volume{Peer: &client.Client{StarlingClient: &c.peer}, Print: func(string) {}, Say: func(string, ...any) {}}
			recovery := v.replace(t.Context(), "", volume.Request{Machine: "m1", From: "3"})
			for _, err := range []error{recovery, v.AwaitRestore(t.Context())} {
				if (err == nil) != (c.want == "") || (err != nil && api.CodeOf(err) != c.want) {
					t.Errorf("%s: got %v, want the code %q", name, err, c.want)
				}
			}
		})
	}
}
