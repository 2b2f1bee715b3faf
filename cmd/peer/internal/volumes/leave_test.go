package volumes

import (
	"context"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// homePeer has a volume on m1, whose step hold has a code.
type homePeer struct {
	apiv1connect.StarlingClient
	holdCode string
}

func (p homePeer) Status(context.Context, *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Steps: []*apiv1.StepStatus{{Step: "hold", Code: p.holdCode}}}}}, nil
}

func (homePeer) Get(context.Context, *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	claim := api.Fields{"status.claims.m1.machine": `"m1"`, "status.claims.m1.term": "1"}
	return &apiv1.GetResponse{Objects: []*apiv1.Object{{Status: claim}}}, nil
}

// A member can't list the data of other machines. Its copy is spare only if the home holds the volume.
func TestAHomeThatHasLostItsDataHoldsNothing(t *testing.T) {
	for code, want := range map[string]int{"": 1, api.VolumeLost: 0} {
		held, err := HeldOn(t.Context(), &client.Client{StarlingClient: homePeer{holdCode: code}}, "m1")
		if err != nil || len(held) != want {
			t.Errorf("with the code %q, m1 holds %v, %v; want %d volumes", code, held, err, want)
		}
	}
}

func TestDataThatMayExistNowhereElseIsLeftBehind(t *testing.T) {
	home := &apiv1.VolumeData{Machine: "m2", Role: "home"}
	for name, tt := range map[string]struct {
		role, sync string
		other      *apiv1.VolumeData
		holdCode   string
		want       int
	}{
		"the only data":                       {role: "home", want: 1},
		"a home that is newer than its copy":  {role: "home", other: &apiv1.VolumeData{Machine: "m2", Role: "copy"}, want: 1},
		"a home whose copy is catching up":    {role: "home", sync: "catching up", want: 1},
		"a home in sync":                      {role: "home", sync: "in sync"},
		"a copy":                              {role: "copy", other: home},
		"a copy without a home":               {role: "copy", want: 1},
		"a copy whose home has lost its data": {role: "copy", other: home, holdCode: "VolumeLost", want: 1},
		"a synchronous copy":                  {role: syncCopy, other: home},
		"the copy of an unproven home":        {role: syncCopy, other: home, holdCode: "VolumeUnproven", want: 1},
		"data that was set aside":             {role: "set aside", other: home, want: 1},
		"an empty copy":                       {role: "empty"},
	} {
		all := []*apiv1.VolumeData{{Machine: "m1", Role: tt.role, Sync: tt.sync}, tt.other}
		states := []*apiv1.ObjectState{{Steps: []*apiv1.StepStatus{{Step: "hold", Code: tt.holdCode}}}}
		if got := onlyOn("m1", all, unheld(states)); len(got) != tt.want {
			t.Errorf("%s: got %v, want %d items", name, got, tt.want)
		}
	}
}
