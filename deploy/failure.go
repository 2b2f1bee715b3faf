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
	"starling.dev/starling/compose"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
)

// conclude returns the error of the whole rollout, which has failed for a reason, or else works. The cluster may have seen a failure
// first, and gone back; the workloads then work, too.
func (r revisionRun) conclude(ctx context.Context, reason string) error {
	if r.done.GetChangeSet() == "" && reason != "" {
		return errors.New("the rollout failed, and nothing had changed")
	}
	if r.done.GetChangeSet() == "" {
		return nil
	}

	back := r.watch(ctx, r.workedBefore())
	request := &apiv1.FailRevisionRequest{ChangeSet: r.done.GetChangeSet(), Reason: reason, GoBack: r.goBack, Author: r.Author}
	request.Project = projectOf(r.done)
	end, err := r.Peer.FailRevision(ctx, request)
	if rpc.LacksCall(err) {
		end, err = r.failOnOlderPeer(ctx, request)
	}
	switch {
	case client.Is(err, api.NotInForce):
		return err
	case err != nil && reason != "":
		return fmt.Errorf("the rollout failed, and so did going back: %w", client.AsError(err))
	case err != nil:
		return fmt.Errorf("the pods run, but the peer does not say with which revision: %w", client.AsError(err))
	case end.GetReason() == "":
		return nil
	case reason == "":
		r.Say("%s", end.GetReason())
	}

	verdict := "the rollout failed, and its specs stay"
	if end.GetUndone() {
		verdict = back.awaitReturn(ctx, end)
	}
	return errors.New(strings.TrimSpace(verdict + "\n" + end.GetReport()))
}

// projectOf returns the namespace of the first object of a change set that has one.
func projectOf(done *apiv1.ApplyResponse) string {
	for _, o := range done.GetOutcomes() {
		if namespace := o.GetKey().GetNamespace(); namespace != "" {
			return namespace
		}
	}
	return ""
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

// failOnOlderPeer stands in for FailRevision with a peer before 0.4.0. It can't tell whether a program has started, so any workload
// with volumes that works is a reason to stay.
func (r revisionRun) failOnOlderPeer(ctx context.Context, req *apiv1.FailRevisionRequest) (*apiv1.FailRevisionResponse, error) {
	end := &apiv1.FailRevisionResponse{Reason: req.GetReason()}
	if req.GetReason() == "" || !req.GetGoBack() {
		return end, nil
	}

	command := "peer rollback " + req.GetChangeSet()
	if len(r.done.GetSnapshots()) > 0 {
		command += " --with-data"
		end.Report = fmt.Sprintf("The data was not rolled back. If the new program has changed it, `%s` restores it.", command)
	}
	only, obstacle, err := r.undoable(ctx)
	if err != nil || obstacle != "" {
		end.Report = fmt.Sprintf("The change has not gone back as a whole, since %s. To go back, run `%s`.", obstacle, command)
		return end, err
	}
	if len(only) == 0 {
		end.Report = fmt.Sprintf("Only new objects have failed, and they stay. To delete them, run `peer rollback %s`.", req.GetChangeSet())
		return end, nil
	}

	back := &apiv1.RollbackRequest{ChangeSet: req.GetChangeSet(), Only: only, Message: "go back after a failed deploy", Author: r.Author}
	end.Applied, err = r.Peer.Rollback(ctx, back)
	end.Undone = true
	return end, err
}

// undoable returns the objects that go back, or why none does.
func (r revisionRun) undoable(ctx context.Context) (keys []*apiv1.Key, obstacle string, err error) {
	for _, o := range r.done.GetOutcomes() {
		key := client.KeyOf(o.GetKey())
		state, err := r.state(ctx, o.GetKey())
		now := state.GetObject()
		hasData := api.Fields(now.GetStatus()).String("status.last") == job.Succeeded || pod.HasVolumes(now.GetFields())

		switch {
		case err != nil:
			return nil, "", err
		case r.before[key] == nil, volume.Is(key), compose.IsInventory(key), o.GetResult() == "unchanged":
		case now != nil && now.GetRev() != o.GetRev():
			return nil, fmt.Sprintf("someone has changed %s since", key), nil
		case hasData && now.GetVerdict() == "converged" && !runsLater(now.GetFields()):
			return nil, fmt.Sprintf("%s has run, and may have changed data", key), nil
		default:
			keys = append(keys, o.GetKey())
		}
	}
	return keys, "", nil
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
