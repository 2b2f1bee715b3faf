package server

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/internal/telemetry/measure"
	"starling.dev/starling/internal/telemetry/traffic"
	"starling.dev/starling/oci"
)

// The handler of the last release has no route for the call.
func TestOlderReleaseIsNamedAsTheReason(t *testing.T) {
	older := httptest.NewTLSServer(http.NotFoundHandler())
	defer older.Close()

	_, err := NewMemberClient(older.Client(), older.Listener.Addr().String()).Measure(t.Context(), &apiv1.MeasureRequest{})
	if why := whyUnanswered(err); !strings.Contains(why, "older release") {
		t.Errorf("it %s", why)
	}
}

func TestLongMeasurementsAreRefused(t *testing.T) {
	emptyCounts := []byte{2<<3 | 2, 0}
	for count, accepted := range map[int]bool{10: true, measure.MaxAnswer: false} {
		member := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/proto")
			_, _ = w.Write(bytes.Repeat(emptyCounts, count))
		}))
		got, err := NewMemberClient(member.Client(), member.Listener.Addr().String()).Measure(t.Context(), &apiv1.MeasureRequest{})
		member.Close()
		if (len(got.GetRequests()) == count) != accepted {
			t.Errorf("%d of %d counts are decoded: %v", len(got.GetRequests()), count, err)
		}
	}
}

type unmeasurable struct{ Runtime }

func (unmeasurable) Usage(context.Context) ([]oci.Usage, error) { return nil, errors.New("no cgroup") }

func TestFailingRuntimeHidesNoRequests(t *testing.T) {
	shop, recorder := api.Key{Kind: "Site", Namespace: "default", Name: "shop"}, new(traffic.Recorder)
	for i := range 2 {
		recorder.Record(time.Now().Add(time.Hour), []traffic.Sample{{Site: shop, Counts: traffic.Counts{Requests: int64(i)}}}, nil)
	}

	s := &Server{cfg: Config{Runtime: unmeasurable{}, Traffic: recorder}}
	req := &apiv1.MeasureRequest{Wait: true, CpuIn: []string{"default"}, RequestsOf: []*apiv1.Key{wire.KeyTo(shop)}}
	got, err := s.Measure(t.Context(), req)
	if len(got.GetRequests()) != 1 || got.GetCpuError() != "no cgroup" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestSeriesOfTheClusterHideOtherNamespaces(t *testing.T) {
	for _, readsAll := range []bool{false, true} {
		got, fault := subjectOf(nil, api.Key{}, readsAll)
		if fault != nil || !got.Usage || got.Requests != readsAll || got.Restarts != readsAll {
			t.Errorf("with a role in the whole cluster %t: %+v, %v", readsAll, got, fault)
		}
	}
}
