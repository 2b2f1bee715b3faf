package cli

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestApplyWaitsForTheRollout(t *testing.T) {
	final := &apiv1.StepStatus{Step: "container", State: "blocked", Code: api.ContainerExited, Message: "it exited with 3"}
	for _, c := range []struct {
		verdict, rev, timeout string
		steps                 []*apiv1.StepStatus
		code                  int
		said                  string
	}{
		{"converged", "2", "1m", nil, exit.OK, "rolled out"},
		{"converged", "3", "1m", nil, exit.Error, "was rolled back"},
		{"blocked", "2", "1m", []*apiv1.StepStatus{final}, exit.Error, "it exited with 3"},
		{"progressing", "2", "1ms", nil, exit.TimedOut, "no machine fits"},
	} {
		t.Run(c.said, func(t *testing.T) {
			t.Parallel()
			object := &apiv1.Object{Key: web(), Rev: c.rev, Verdict: c.verdict, Fields: api.Fields{"spec.containers.app.image": `"a"`}}
			f := &fake{
				apply: func(*apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
					return &apiv1.ApplyResponse{Outcomes: []*apiv1.Outcome{{Key: web(), Rev: "2", Result: "changed"}}}, nil
				},
				status: func(*apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
					return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Object: object, Steps: c.steps}}}, nil
				},
				why: func(*apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
					return &apiv1.WhyResponse{Sentence: "no machine fits"}, nil
				},
			}

			spec := strings.NewReader(`{kind: Pod, name: web, spec: {containers: {app: {image: "localhost/a:1"}}}}`)
			execute(t, f.serve(t), typed{args: strings.Fields("apply -f - --wait --timeout " + c.timeout), in: spec}).wantErr(t, c.code, c.said)
		})
	}
}
