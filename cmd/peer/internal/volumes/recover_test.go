package volumes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
)

// pairedPeer has a synchronous volume on m1, whose copy on m2 was in sync. It lists one disk.
type pairedPeer struct {
	apiv1connect.StarlingClient
	disk *apiv1.VolumeData
}

func (pairedPeer) Status(context.Context, *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Object: &apiv1.Object{Status: api.Fields{
		"status.claims.m1.machine": `"m1"`, "status.claims.m1.term": "1", "status.claims.m1.note": `"sync;"`,
		"status.loops.volume.sync.machine": `"m2"`, "status.copied": api.List("m2"),
	}}}}}, nil
}

func (p pairedPeer) Volumes(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
	return &apiv1.VolumesResponse{Data: []*apiv1.VolumeData{p.disk}}, nil
}

var errRequested = errors.New("requested")

func (pairedPeer) Apply(context.Context, *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
	return nil, errRequested
}

func TestARecoverySaysWhatADiskOfAPairMayLack(t *testing.T) {
	for want, disk := range map[string]*apiv1.VolumeData{
		"if its copy has gone on": {Machine: "m1", Role: "home"},
		"was in sync":             {Machine: "m2", Role: syncCopy, Sync: "unknown"},
		"was not in sync":         {Machine: "m3", Role: syncCopy, Sync: "behind"},
		"no usable file system":   {Machine: "m2", Role: syncCopy, Sync: "catching up"},
	} {
		var said string
		v := Volume{Peer: &client.Client{StarlingClient: pairedPeer{disk: disk}}}
		v.Say = func(format string, args ...any) { said = fmt.Sprintf(format, args...) }

		disk.Name = "1"
		err := v.Recover(t.Context(), disk.GetMachine()+"/1")
		if !strings.Contains(fmt.Sprint(said, err), want) || errors.Is(err, errRequested) == (disk.GetSync() == "catching up") {
			t.Errorf("want %q, got %q and %v", want, said, err)
		}
	}
}

func TestASyncCopyWithoutItsHomeMayBeTheLastData(t *testing.T) {
	all := []*apiv1.VolumeData{{Machine: "m2", Role: syncCopy}, {Machine: "m1", Role: "home"}}
	if with, without := onlyOn("m2", all, nil), onlyOn("m2", all[:1], nil); len(with) != 0 || len(without) != 1 {
		t.Errorf("left behind with a home: %v; without: %v", with, without)
	}
}
