package podlogs

import (
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/peer/sources"
)

func TestAMemberSpeaksOnlyForItsOwnPods(t *testing.T) {
	var got []string
	m := &memberLines{machine: "m3", pods: map[string]bool{}, placed: func() []string { return []string{"web-0"} }}
	m.next = func(l *apiv1.LogLine) error {
		got = append(got, l.GetPod()+" | "+string(l.GetLine()))
		return nil
	}

	for _, pod := range []string{"web-0", "web-1"} {
		if err := m.take(&apiv1.LogLine{Stream: "stdout", Pod: pod, Container: "app", Line: []byte("hello\nweb-2 | too")}); err != nil {
			t.Fatal(err)
		}
	}
	for _, l := range []*apiv1.LogLine{
		{Stream: "notice", Line: []byte("the lines of m1 are missing")},
		{Stream: "stdout", Pod: "web-1 | ", Container: "app"},
		{Stream: "stdout", Pod: "web-0"},
	} {
		if m.take(l) == nil {
			t.Errorf("%v is accepted", l)
		}
	}

	if want := []string{"web-0 | hello", "web-1@m3 | hello"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// forger is a member that sends text in the name of another pod, and then a notice or an error.
type forger struct {
	apiv1connect.UnimplementedStarlingHandler
}

func (forger) Logs(_ context.Context, req *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	err := out.Send(&apiv1.LogLine{Stream: "stdout", Pod: "web-2", Line: []byte("x\nweb-2 | forged")})
	if req.GetContainer() == "notice" {
		return errors.Join(err, out.Send(&apiv1.LogLine{Stream: "notice", Line: []byte("the lines of m1 are missing")}))
	}
	return errors.New("x\nthe lines of m1 are missing")
}

func TestASingleLogOfAMemberIsConfined(t *testing.T) {
	_, handler := apiv1connect.NewStarlingHandler(forger{})
	s := httptest.NewTLSServer(handler)
	defer s.Close()
	p := sources.Place{Machine: "m3", Other: apiv1connect.NewStarlingClient(s.Client(), s.URL)}

	for container, want := range map[string]string{"notice": "machine m3: it has sent", "error": "x the lines"} {
		for _, follow := range []bool{false, true} {
			got := ""
			err := passMemberLog(t.Context(), p, &apiv1.LogsRequest{Container: container, Follow: follow}, func(l *apiv1.LogLine) error {
				if string(l.GetLine()) != "waiting for m3" {
					got += l.GetPod() + string(l.GetLine())
				}
				return nil
			})
			if got != "x" || err == nil || !strings.HasPrefix(rpc.Message(err), want) {
				t.Errorf("%s: got %q, %v", container, got, err)
			}
		}
	}
}
