package deploy

import (
	"context"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/project/verdict"
)

// ask returns the cluster's verdict.
func (w *watcher) ask(ctx context.Context, workloads []*apiv1.ObjectState) (*apiv1.JudgeResponse, error) {
	req := &apiv1.JudgeRequest{
		ChangeSet: w.done.GetChangeSet(), Outcomes: w.done.GetOutcomes(), Workloads: w.workloads, NeedsImages: w.FailOnMissingImage,
		IdleMs: time.Since(w.progress).Milliseconds(), LimitMs: max(w.Timeout.Milliseconds(), 1),
	}
	if !w.began.IsZero() {
		req.AgeMs = time.Since(w.began).Milliseconds()
	}

	v, err := w.Peer.Judge(ctx, req)
	if rpc.LacksCall(err) {
		return w.askDuringUpgrade(ctx, workloads)
	}
	return v, err
}

// askDuringUpgrade returns the verdict of a peer of the previous release. That only shows it in its workloads, and in its record.
// It is needed while upgrades from 0.4.0 are supported.
func (w *watcher) askDuringUpgrade(ctx context.Context, workloads []*apiv1.ObjectState) (*apiv1.JudgeResponse, error) {
	if set := w.done.GetChangeSet(); set != "" {
		end, err := w.Peer.FailRevision(ctx, &apiv1.FailRevisionRequest{ChangeSet: set})
		if end.GetReason() != "" {
			return &apiv1.JudgeResponse{State: string(verdict.Failed), Reason: end.GetReason()}, err
		}
	}

	v := &apiv1.JudgeResponse{State: string(verdict.Works)}
	for _, s := range workloads {
		converged, failure := client.Holds(s, "converged")
		spec, status := api.Fields(s.GetObject().GetFields()), api.Fields(s.GetObject().GetStatus())
		isHeld := spec.Bool("lifecycle.paused") || spec["lifecycle.percent"] == "0"
		switch key := s.GetObject().GetKey(); {
		case failure != nil:
			return &apiv1.JudgeResponse{State: string(verdict.Failed), Object: key, Reason: failure.Error()}, nil
		case converged && isHeld && status.Int("status.updated") == 0 && status.Int("status.replicas") > 0:
			v = &apiv1.JudgeResponse{State: string(verdict.Unconfirmed), Object: key, Reason: "no pod runs the new revision"}
		case !converged && time.Since(w.progress) > w.Timeout:
			v = &apiv1.JudgeResponse{State: string(verdict.Unconfirmed), Object: key, Reason: "the rollout makes no progress"}
		case !converged:
			v.State = string(verdict.RollingOut)
		}
	}
	return v, nil
}

// explain returns the reason of a verdict, with the output of the pod that has failed, or else with the cause of the delay.
func (w *watcher) explain(ctx context.Context, v *apiv1.JudgeResponse, workloads, pods []*apiv1.ObjectState) string {
	if state := verdict.State(v.GetState()); state == verdict.TimedOut || state == verdict.Unconfirmed {
		why, _ := w.Peer.Why(ctx, &apiv1.WhyRequest{Key: v.GetObject()}) // the verdict is reported anyway
		return strings.TrimSpace(v.GetReason() + ": " + why.GetSentence() + "\n" + why.GetFix())
	}

	i := slices.IndexFunc(workloads, func(s *apiv1.ObjectState) bool {
		return strings.HasPrefix(v.GetReason(), client.KeyOf(s.GetObject().GetKey()).String()+":") // a recorded reason has no object
	})
	if i < 0 || !verdict.State(v.GetState()).HasFailed() {
		return v.GetReason()
	}
	return w.withOutput(ctx, v.GetReason(), workloads[i].GetObject(), pods)
}
