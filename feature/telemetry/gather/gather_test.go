package gather

import (
	"context"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/sites/traffic"
)

type unmeasurable struct{ Runtime }

func (unmeasurable) Usage(context.Context) ([]oci.Usage, error) { return nil, errors.New("no cgroup") }

func TestFailingRuntimeHidesNoRequests(t *testing.T) {
	shop, recorder := api.Key{Kind: "Site", Namespace: "default", Name: "shop"}, new(traffic.Recorder)
	for i := range 2 {
		recorder.Record(time.Now().Add(time.Hour), []traffic.Sample{{Site: shop, Counts: traffic.Counts{Requests: int64(i)}}}, nil)
	}

	s := Local{Runtime: unmeasurable{}, Traffic: recorder}
	req := &apiv1.MeasureRequest{Wait: true, CpuIn: []string{"default"}, RequestsOf: []*apiv1.Key{rpc.KeyTo(shop)}}
	got, err := s.Measure(t.Context(), req)
	if len(got.GetRequests()) != 1 || got.GetCpuError() != "no cgroup" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestSeriesOfTheClusterHideOtherNamespaces(t *testing.T) {
	for _, readsAll := range []bool{false, true} {
		got, fault := Cluster{}.subjectOf(nil, api.Key{}, readsAll)
		if fault != nil || !got.Usage || got.Requests != readsAll || got.Restarts != readsAll {
			t.Errorf("with a role in the whole cluster %t: %+v, %v", readsAll, got, fault)
		}
	}
}
