package changes

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/volume"
)

func TestAnErasureNamesTheMachinesThatMayStillHaveData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := rpc.KeyTo(volume.Key("shop", "data"))
		refusals := map[string]int{"quick": 0, "stopping": 3, "tidy": 1 << 30, "broken": 1 << 30}
		holders := []string{"quick", "stopping", "tidy", "broken"}

		var w Writer
		w.Volumes = func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error) {
			out := &apiv1.VolumesResponse{View: &apiv1.View{Unreachable: []string{"away"}}}
			for _, machine := range holders {
				out.Data = append(out.Data, &apiv1.VolumeData{Key: key, Machine: machine, Name: "1"})
			}
			return out, nil
		}
		w.Snapshots.DiscardOn = func(_ context.Context, req *apiv1.DiscardDataRequest) (*apiv1.DiscardDataResponse, error) {
			machine := req.GetMachine()
			refusals[machine]--
			if refusals[machine] < 0 || machine == "tidy" {
				holders = slices.DeleteFunc(holders, func(m string) bool { return m == machine })
			}
			if refusals[machine] < 0 {
				return &apiv1.DiscardDataResponse{}, nil
			}
			return nil, errors.New("a pod still uses it")
		}

		got := w.eraseVolumes(t.Context(), []*apiv1.Outcome{{Key: key, Result: "erased"}})
		if want := "volume/shop/data: not yet erased on away, broken;"; len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if !slices.Equal(holders, []string{"broken"}) {
			t.Errorf("data is left on %v, want only the broken machine", holders)
		}
	})
}
