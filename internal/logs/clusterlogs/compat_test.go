package clusterlogs

import (
	"context"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/internal/logs"
)

// olderMachine merges and searches logs, but ignores the end of a time range.
type olderMachine struct {
	apiv1connect.UnimplementedStarlingHandler
}

func (olderMachine) Logs(_ context.Context, _ *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	out.ResponseHeader().Set(apiv1.LogsHeader, "1")
	return out.Send(&apiv1.LogLine{TimeNs: 2e6, Stream: "stdout"})
}

func TestAnOlderMachineDoesNotSeemToEndLogsAtATime(t *testing.T) {
	_, handler := apiv1connect.NewStarlingHandler(olderMachine{})
	s := httptest.NewServer(handler)
	defer s.Close()
	other := apiv1connect.NewStarlingClient(s.Client(), s.URL)

	for _, req := range []*apiv1.LogsRequest{{}, {All: true}, {UntilMs: 1}, {All: true, UntilMs: 1}} {
		passed := false
		err := Pass(t.Context(), other, req, func(*apiv1.LogLine) error {
			passed = true
			return nil
		})

		if refused := req.GetUntilMs() != 0; logs.IsOldRelease(err) != refused || passed == refused {
			t.Errorf("%v: got a line: %t, and the error %v; want a refusal instead of the line: %t", req, passed, err, refused)
		}
	}
}
