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
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// Follow notes the state before some edits are applied. The returned function takes their result, and prints the steps of the
// workloads until they run. It fails if one doesn't, if one was changed back, or when Timeout has passed in all; the error then
// wraps [context.DeadlineExceeded]. Nothing is undone.
func (s Session) Follow(ctx context.Context, edits []*apiv1.Edit) (func(*apiv1.ApplyResponse) error, error) {
	workloads, err := s.affected(ctx, edits)
	if err != nil {
		return nil, err
	}

	w := s.watch(ctx, workloads)
	return func(done *apiv1.ApplyResponse) error {
		if len(workloads) == 0 {
			return nil
		}
		limited, cancel := context.WithTimeout(ctx, s.Timeout)
		defer cancel()

		failed, err := w.follow(limited)
		switch {
		case err != nil && limited.Err() != nil && ctx.Err() == nil:
			err = w.overdue(ctx)
		case failed != "":
			err = fmt.Errorf("the rollout failed: %s", failed)
		}
		if err != nil {
			return err
		}
		return s.checkCurrent(ctx, done)
	}, nil
}

// affected returns the workloads that edits start or change, including those that use an edited config or secret.
func (s Session) affected(ctx context.Context, edits []*apiv1.Edit) (workloads []*apiv1.Key, err error) {
	edited, sources := map[api.Key]bool{}, map[string][]api.Key{}
	for _, e := range edits {
		key := client.KeyOf(e.GetKey())
		edited[key] = true
		if hasPods(e.GetFields()) && !runsLater(e.GetFields()) {
			workloads = append(workloads, e.GetKey())
		}
		if kinds.Catalog().Table(key.Kind).HoldsValues {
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

// followsAny reports whether an object is a deployment or a single pod that uses one of some configs and secrets.
func followsAny(o *apiv1.Object, sources []api.Key) bool {
	if kinds.Catalog().Table(o.GetKey().GetKind()).RunsToEnd || o.GetDeleting() || client.ParentID(o) != "" {
		return false
	}
	return slices.ContainsFunc(sources, func(source api.Key) bool {
		return len(pod.Effects(o.GetFields(), source, func(string) bool { return true })) > 0
	})
}

// timeoutError says why a rollout has not ended in time.
type timeoutError string

func (e timeoutError) Error() string { return string(e) }

func (timeoutError) Unwrap() error { return context.DeadlineExceeded }

// overdue explains the first workload that is not converged. It returns nil if all are.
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
	return nil
}

// checkCurrent fails if a workload no longer has the revision that a change set gave it.
func (s Session) checkCurrent(ctx context.Context, done *apiv1.ApplyResponse) error {
	for _, o := range done.GetOutcomes() {
		now, err := s.state(ctx, o.GetKey())
		if err != nil {
			return err
		}
		if hasPods(now.GetObject().GetFields()) && now.GetObject().GetRev() != o.GetRev() {
			return fmt.Errorf("%s was rolled back or changed again, and has revision %s instead of %s; see `peer history %[1]s`",
				client.KeyOf(o.GetKey()), now.GetObject().GetRev(), o.GetRev())
		}
	}
	return nil
}
