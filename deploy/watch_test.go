package deploy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/project/verdict"
)

// slowJudge is a peer that takes a second for a verdict. Its pod starts during the first one, and has exited by the third.
type slowJudge struct {
	apiv1connect.StarlingClient
	verdicts int64
}

func (s *slowJudge) Status(context.Context, *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{runningPod("web", min(s.verdicts, 1), "")}}, nil
}

func (s *slowJudge) Images(context.Context, *apiv1.ImagesRequest) (*apiv1.ImagesResponse, error) {
	return &apiv1.ImagesResponse{}, nil
}

func (s *slowJudge) Judge(ctx context.Context, _ *apiv1.JudgeRequest) (*apiv1.JudgeResponse, error) {
	syncs.After(ctx, time.Second)
	s.verdicts++
	if s.verdicts < 3 {
		return &apiv1.JudgeResponse{State: string(verdict.Works)}, nil
	}
	return &apiv1.JudgeResponse{State: string(verdict.Failed), Reason: "it has exited"}, nil
}

func TestAProgramThatStartsDuringAVerdictStillHasToStayUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		session := Session{Peer: &client.Client{StarlingClient: &slowJudge{}}, Timeout: outage, Say: t.Logf}
		w := session.watch(t.Context(), []*apiv1.Key{{Kind: "Pod", Name: "web"}})

		if failed, err := w.follow(t.Context()); failed != "it has exited" || err != nil {
			t.Errorf("the rollout ends with %q and %v, want its failure", failed, err)
		}
	})
}
