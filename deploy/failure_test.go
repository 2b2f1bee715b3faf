package deploy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/pod"
)

// failingWorker is a peer whose only workload fails with a message, and has gone back by the next look. Its logs are gone by then.
type failingWorker struct {
	apiv1connect.UnimplementedStarlingHandler
	message string
	looks   atomic.Int32
}

func (f *failingWorker) Status(_ context.Context, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	if req.GetKey().GetName() != "" {
		f.looks.Add(1)
	}

	step := &apiv1.StepStatus{Step: "container", State: "retrying", Message: f.message}
	if f.looks.Load() > 1 {
		step = &apiv1.StepStatus{Step: "pods", State: "blocked", Code: api.RolledBack, Message: "revision 2 failed: " + f.message}
	}
	object := &apiv1.Object{Id: "a", Key: &apiv1.Key{Kind: "Pod", Name: "worker"}}
	worker := &apiv1.ObjectState{Object: object, Steps: []*apiv1.StepStatus{step}}
	return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{worker}}, nil
}

func (f *failingWorker) Judge(context.Context, *apiv1.JudgeRequest) (*apiv1.JudgeResponse, error) {
	if f.looks.Load() > 1 {
		return &apiv1.JudgeResponse{State: "failed", Reason: "pod/worker: revision 2 failed: " + f.message}, nil
	}
	return &apiv1.JudgeResponse{State: "waiting"}, nil
}

func (f *failingWorker) Logs(_ context.Context, _ *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	if f.looks.Load() > 1 {
		return connect.NewError(connect.CodeNotFound, nil)
	}
	return out.Send(&apiv1.LogLine{Line: []byte("no queue\n")})
}

func TestAFailedRolloutEndsWithTheOutputOfItsPod(t *testing.T) {
	for _, message := range []string{"it has exited", "it has exited" + pod.LastLines + "\nno queue"} {
		mux := http.NewServeMux()
		mux.Handle(apiv1connect.NewStarlingHandler(&failingWorker{message: message}))
		server := httptest.NewServer(mux)
		defer server.Close()

		peer := &client.Client{StarlingClient: apiv1connect.NewStarlingClient(server.Client(), server.URL)}
		w := Session{Peer: peer, Timeout: outage, Say: t.Logf}.watch(t.Context(), nil)
		w.workloads = []*apiv1.Key{{Kind: "Pod", Name: "worker"}}
		failed, err := w.follow(t.Context())
		if err != nil || !strings.HasSuffix(failed, "\n    | no queue") || strings.Count(failed, "no queue") != 1 {
			t.Errorf("after %q, the rollout ends with %q and %v; want the pod's output once", message, failed, err)
		}
	}
}
