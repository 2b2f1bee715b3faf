package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/kinds/pod"
)

// fail has the peer record the failure and take the way back, unless the cluster has done so. It returns the error of the whole rollout.
func (r revisionRun) fail(ctx context.Context, reason string) error {
	if r.done.GetChangeSet() == "" {
		return errors.New("the rollout failed, and nothing had changed")
	}

	back := r.watch(ctx, r.workedBefore())
	request := &apiv1.FailRevisionRequest{ChangeSet: r.done.GetChangeSet(), Reason: reason, GoBack: r.goBack, Author: r.Author}
	end, err := r.Peer.FailRevision(ctx, request)
	if err != nil {
		return fmt.Errorf("the rollout failed, and so did going back: %w", client.AsError(err))
	}

	result := "the rollout failed, and its specs stay"
	if end.GetUndone() {
		result = back.awaitReturn(ctx, end)
	}
	return errors.New(strings.TrimSpace(result + "\n" + end.GetReport()))
}

// workedBefore returns the workloads of the rollout that worked before it.
func (r revisionRun) workedBefore() (keys []*apiv1.Key) {
	for key, o := range r.before { // the order has no effect
		if hasPods(o.GetFields()) && !runsLater(o.GetFields()) && o.GetVerdict() == "converged" {
			keys = append(keys, client.KeyTo(key))
		}
	}
	return keys
}

// awaitReturn follows the way back, and says how it has ended.
func (w *watcher) awaitReturn(ctx context.Context, end *apiv1.FailRevisionResponse) string {
	w.Say("going back")
	if end.GetApplied() != nil {
		w.Applied(end.GetApplied())
	}

	switch failed, err := w.follow(ctx); {
	case err != nil:
		return "the rollout failed, and the way back goes on: " + client.AsError(err).Error()
	case failed != "":
		return "the rollout failed, and so does the version before: " + failed
	}
	return "the rollout failed, and the version before is back"
}

// keepOutput notes the last lines of a new pod that fails, since its logs go with it when its workload goes back.
func (w *watcher) keepOutput(ctx context.Context, p *apiv1.ObjectState) {
	s := trouble(p)
	hasRun := s.GetStep() == "container" || s.GetStep() == api.TargetReady
	if !hasRun || w.old[revision(p)] {
		return
	}

	output := ""
	if _, quoted, isQuoted := strings.Cut(s.GetMessage(), pod.LastLines); isQuoted {
		output = quote(quoted)
	} else {
		output = w.tail(ctx, p.GetObject())
	}
	if output != "" {
		w.outputs[workloadID(p)] = output
	}
}

// workloadID returns the ID of a pod's workload, which may be the pod itself.
func workloadID(p *apiv1.ObjectState) string {
	return cmp.Or(client.ParentID(p.GetObject()), p.GetObject().GetId())
}

// quote marks each line after the first as output.
func quote(lines string) string { return strings.ReplaceAll(lines, "\n", "\n    | ") }

// withOutput returns the reason for a workload's failure, followed by the last lines of the pod that has caused it.
func (w *watcher) withOutput(ctx context.Context, reason string, failed *apiv1.Object, pods []*apiv1.ObjectState) string {
	if first, quoted, isQuoted := strings.Cut(reason, pod.LastLines); isQuoted {
		return first + pod.LastLines + quote(quoted)
	}
	return reason + cmp.Or(w.jobOutput(ctx, failed, pods), w.outputs[failed.GetId()])
}

// jobOutput returns the last lines of the pod that has made a job fail, or "".
func (w *watcher) jobOutput(ctx context.Context, failed *apiv1.Object, pods []*apiv1.ObjectState) string {
	var last *apiv1.Object
	status := api.Fields(failed.GetStatus())
	for _, run := range status.Keys("status.runs") {
		for _, p := range pods {
			isNamed := strings.Contains(status.String(api.Child("status.runs", run)+".message"), client.KeyOf(p.GetObject().GetKey()).String()+" ")
			if isNamed && !w.old[revision(p)] {
				last = p.GetObject()
			}
		}
	}
	if last == nil {
		return ""
	}
	return w.tail(ctx, last)
}

// tail returns the last lines of a pod, each after a newline, or "" if they can't be read.
func (w *watcher) tail(ctx context.Context, of *apiv1.Object) string {
	const lines = 20
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	stream, err := w.Peer.Logs(ctx, &apiv1.LogsRequest{Key: of.GetKey(), All: true, Tail: lines})
	if err != nil {
		return "" // the reason names `peer logs`
	}
	defer stream.Close()

	var output strings.Builder
	for stream.Receive() {
		fmt.Fprintf(&output, "\n    | %s", text.Visible(strings.TrimRight(string(stream.Msg().GetLine()), "\r\n")))
	}
	if stream.Err() != nil {
		return output.String()
	}
	return cmp.Or(output.String(), "\n    (it has printed nothing)")
}
