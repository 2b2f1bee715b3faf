package cli

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/kinds/project/verdict"
)

func TestApplyWaitsForTheRollout(t *testing.T) {
	for _, c := range []struct {
		state   verdict.State
		timeout string
		code    int
		said    string
	}{
		{verdict.Works, "1m", exit.OK, "rolled out"},
		{"", "1m", exit.OK, "rolled out"}, // the peer is of the previous release
		{verdict.Replaced, "1m", exit.NotInForce, "not in force: the reason"},
		{verdict.Unconfirmed, "1m", exit.NotInForce, "no machine fits"},
		{verdict.Failed, "1m", exit.Error, "failed: the reason"},
		{verdict.Waiting, "1ms", exit.TimedOut, "has not ended"},
	} {
		t.Run(string(c.state), func(t *testing.T) {
			t.Parallel()
			object := &apiv1.Object{Key: web(), Verdict: "converged", Fields: api.Fields{"spec.containers.app.image": `"a"`}}
			f := &fake{
				apply: func(*apiv1.ApplyRequest) (*apiv1.ApplyResponse, error) {
					return &apiv1.ApplyResponse{Outcomes: []*apiv1.Outcome{{Key: web(), Rev: "2", Result: "changed"}}}, nil
				},
				status: func(*apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
					return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Object: object}}}, nil
				},
				why: func(*apiv1.WhyRequest) (*apiv1.WhyResponse, error) {
					return &apiv1.WhyResponse{Sentence: "no machine fits"}, nil
				},
			}
			if c.state != "" {
				f.judge = func(*apiv1.JudgeRequest) (*apiv1.JudgeResponse, error) {
					return &apiv1.JudgeResponse{State: string(c.state), Reason: "the reason"}, nil
				}
			}

			spec := strings.NewReader(`{kind: Pod, name: web, spec: {containers: {app: {image: "localhost/a:1"}}}}`)
			execute(t, f.serve(t), typed{args: strings.Fields("apply -f - --wait --timeout " + c.timeout), in: spec}).wantErr(t, c.code, c.said)
		})
	}
}
