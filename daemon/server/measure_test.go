package server

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/feature/telemetry/gather"
)

// The handler of the last release has no route for the call.
func TestOlderReleaseIsNamedAsTheReason(t *testing.T) {
	older := httptest.NewTLSServer(http.NotFoundHandler())
	defer older.Close()

	_, err := NewMemberClient(older.Client(), older.Listener.Addr().String()).Measure(t.Context(), &apiv1.MeasureRequest{})
	if why := gather.WhyUnanswered(err); !strings.Contains(why, "older release") {
		t.Errorf("it %s", why)
	}
}

func TestLongMeasurementsAreRefused(t *testing.T) {
	emptyCounts := []byte{2<<3 | 2, 0}
	for count, accepted := range map[int]bool{10: true, telemetry.MaxAnswer: false} {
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
