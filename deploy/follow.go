package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// Follow notes the state before some edits are applied. The returned function takes their result, prints the steps of the
// workloads until they run, and waits for the other objects. It fails if a workload doesn't run its new revision, or when Timeout
// has passed in all; the error then wraps [context.DeadlineExceeded]. Nothing is undone.
func (s Session) Follow(ctx context.Context, edits []*apiv1.Edit) (func(*apiv1.ApplyResponse) error, error) {
	workloads, err := s.affected(ctx, edits)
	if err != nil {
		return nil, err
	}

	w := s.watch(ctx, workloads)
	return func(done *apiv1.ApplyResponse) error {
		limited, cancel := context.WithTimeout(ctx, s.Timeout)
		defer cancel()

		err := w.awaitAll(limited, done)
		if err != nil && limited.Err() != nil && ctx.Err() == nil {
			return w.overdue(ctx)
		}
		return err
	}, nil
}

func (w *watcher) awaitAll(ctx context.Context, done *apiv1.ApplyResponse) error {
	w.done = done
	if len(w.workloads) > 0 {
		failed, err := w.follow(ctx)
		if failed != "" {
			w.recordFailure(ctx, done, failed)
			return fmt.Errorf("the rollout failed: %s", failed)
		}
		if err != nil {
			return err
		}
	}

	for _, o := range done.GetOutcomes() {
		w.workloads = []*apiv1.Key{o.GetKey()} // a timeout explains this one
		if err := w.awaitOutcome(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// recordFailure marks a change set in the history. The failure is reported even if that does not work, as with an older peer.
func (w *watcher) recordFailure(ctx context.Context, done *apiv1.ApplyResponse, reason string) {
	if done.GetChangeSet() != "" && ctx.Err() == nil {
		_, _ = w.Peer.FailRevision(ctx, &apiv1.FailRevisionRequest{ChangeSet: done.GetChangeSet(), Reason: reason, Author: w.Author})
	}
}

// awaitOutcome waits until an object without pods has converged.
func (w *watcher) awaitOutcome(ctx context.Context, o *apiv1.Outcome) error {
	for {
		now, err := w.state(ctx, o.GetKey())
		if now == nil || hasPods(now.GetObject().GetFields()) { // also if the change has deleted it
			return err
		}
		if ok, err := client.Holds(now, "converged"); ok || err != nil {
			return err
		}

		w.report(revision(now), describe(now), "")
		if !syncs.After(ctx, poll) {
			return ctx.Err()
		}
	}
}

// affected returns the workloads that edits start or change, including those that use an edited config or secret, or a
// volume that they convert.
func (s Session) affected(ctx context.Context, edits []*apiv1.Edit) (workloads []*apiv1.Key, err error) {
	edited, sources := map[api.Key]bool{}, map[string][]api.Key{}
	for _, e := range edits {
		key := client.KeyOf(e.GetKey())
		edited[key] = true
		if hasPods(e.GetFields()) && !runsLater(e.GetFields()) {
			workloads = append(workloads, e.GetKey())
		}
		if kinds.Catalog().Table(key.Kind).HoldsValues || s.converts(ctx, e) {
			sources[key.Namespace] = append(sources[key.Namespace], key)
		}
	}

	for namespace, keys := range sources {
		got, err := s.Peer.Get(ctx, &apiv1.GetRequest{Namespace: namespace})
		if err != nil {
			return nil, err
		}
		for _, o := range got.GetObjects() {
			if !edited[client.KeyOf(o.GetKey())] && followsAny(o, keys) {
				workloads = append(workloads, o.GetKey())
			}
		}
	}
	return workloads, nil
}

// followsAny reports whether an object is a deployment or a single pod that uses one of some configs, secrets and volumes.
func followsAny(o *apiv1.Object, sources []api.Key) bool {
	if kinds.Catalog().Table(o.GetKey().GetKind()).RunsToEnd || o.GetDeleting() || client.ParentID(o) != "" {
		return false
	}
	return slices.ContainsFunc(sources, func(source api.Key) bool {
		return mounts(o, source) || len(pod.Effects(o.GetFields(), source, func(string) bool { return true })) > 0
	})
}

// timeoutError says why a rollout has not ended in time.
type timeoutError string

func (e timeoutError) Error() string { return string(e) }

func (timeoutError) Unwrap() error { return context.DeadlineExceeded }

// overdue explains the first workload that is not converged.
func (w *watcher) overdue(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	late := "the rollout has not ended after " + api.FormatDuration(w.Timeout) + ", and goes on"

	workloads, _, err := w.read(ctx)
	if err != nil {
		return timeoutError(late + ": " + client.AsError(err).Error())
	}
	for _, s := range workloads {
		if ok, _ := client.Holds(s, "converged"); !ok {
			why, _ := w.Peer.Why(ctx, &apiv1.WhyRequest{Key: s.GetObject().GetKey()}) // the timeout is reported anyway
			return timeoutError(strings.TrimSpace(late + "\n" + why.GetSentence() + "\n" + why.GetFix()))
		}
	}
	return timeoutError(late + ": a program without a probe must run for " + api.FormatDuration(steady))
}
