package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
)

// state returns an object, or nil if it doesn't exist.
func (s Session) state(ctx context.Context, key *apiv1.Key) (*apiv1.ObjectState, error) {
	got, err := s.Peer.Status(ctx, &apiv1.StatusRequest{Key: key})
	if list := got.GetObjects(); len(list) > 0 && !list[0].GetObject().GetDeleting() {
		return list[0], nil
	}
	if client.Is(err, api.NotFound) {
		return nil, nil
	}
	return nil, err
}

// revisionRun is a change set that a command follows.
type revisionRun struct {
	*watcher
	// before has the objects as they were, at least those that the change set names.
	before map[api.Key]*apiv1.Object
	// goBack means that it is undone after a failure, if that is safe for the data.
	goBack bool
}

// RollOut applies the edits, and waits until their workloads run. If one fails, all objects that it has changed or deleted go back,
// or none if that is not safe for the data. New objects stay, so that a person can inspect them. If the caller leaves, the cluster
// does the same.
func (s Session) RollOut(ctx context.Context, note string, edits []*apiv1.Edit) error {
	run := revisionRun{before: map[api.Key]*apiv1.Object{}, goBack: true}
	request := &apiv1.ApplyRequest{
		Message: cmp.Or(note, "deploy"), Author: s.Author, Snapshot: s.Snapshot, NoSnapshot: s.NoSnapshot,
		Commit: s.Commit, TrialMs: max(s.Timeout.Milliseconds(), 1),
	}
	var refreshed []*apiv1.Key
	for _, e := range edits {
		old, err := s.state(ctx, e.GetKey())
		if err != nil {
			return err
		}
		run.before[client.KeyOf(e.GetKey())] = old.GetObject()
		request.Edits = append(request.Edits, s.withRerun(e, old.GetObject()))
		if !runsLater(e.GetFields()) && refreshes(old.GetObject().GetFields(), e.GetFields()) {
			refreshed = append(refreshed, e.GetKey())
		}
	}

	workloads, err := s.affected(ctx, edits)
	if err != nil {
		return err
	}
	run.watcher = s.watch(ctx, workloads)
	if err := AnnounceSnapshots(ctx, s.Peer, request, s.Say); err != nil {
		return err
	}
	if run.done, err = s.Peer.Apply(ctx, request); err != nil {
		return err
	}

	if err := run.await(ctx); err != nil {
		return err
	}
	return s.confirm(ctx, refreshed)
}

// Planned returns the request that [Session.RollOut] would make of some edits, for a plan.
func (s Session) Planned(ctx context.Context, edits []*apiv1.Edit) (*apiv1.ApplyRequest, error) {
	request := &apiv1.ApplyRequest{Author: s.Author, Snapshot: s.Snapshot, NoSnapshot: s.NoSnapshot}
	for _, e := range edits {
		if kinds.Catalog().Table(e.GetKey().GetKind()).RunsToEnd {
			old, err := s.state(ctx, e.GetKey())
			if err != nil {
				return nil, err
			}
			e = s.withRerun(e, old.GetObject())
		}
		request.Edits = append(request.Edits, e)
	}
	return request, nil
}

// Revise calls write, which makes a revision of a project, and waits until the changed workloads run. With goBack, a failure is
// treated as by [Session.RollOut].
func (s Session) Revise(ctx context.Context, project string, goBack bool, write func() (*apiv1.ApplyResponse, error)) error {
	got, err := s.Peer.Get(ctx, &apiv1.GetRequest{Namespace: project})
	if err != nil {
		return err
	}
	run := revisionRun{before: map[api.Key]*apiv1.Object{}, goBack: goBack}
	var all []*apiv1.Key
	for _, o := range got.GetObjects() {
		if client.ParentID(o) == "" && !o.GetDeleting() {
			run.before[client.KeyOf(o.GetKey())], all = o, append(all, o.GetKey())
		}
	}

	run.watcher = s.watch(ctx, all)
	if run.done, err = write(); err != nil || run.done.GetChangeSet() == "" {
		return err
	}
	if run.workloads, err = s.changedWorkloads(ctx, run.done); err != nil {
		return err
	}
	return run.await(ctx)
}

// changedWorkloads returns the workloads that a change set has started or changed.
func (s Session) changedWorkloads(ctx context.Context, done *apiv1.ApplyResponse) ([]*apiv1.Key, error) {
	var edits []*apiv1.Edit
	for _, o := range done.GetOutcomes() {
		now, err := s.state(ctx, o.GetKey())
		if err != nil {
			return nil, err
		}
		if now != nil && o.GetResult() != "unchanged" {
			edits = append(edits, &apiv1.Edit{Key: o.GetKey(), Fields: now.GetObject().GetFields()})
		}
	}
	return s.affected(ctx, edits)
}

// await prints the change set, and follows it to its end.
func (r revisionRun) await(ctx context.Context) error {
	r.Applied(r.done)
	failed, err := r.follow(ctx)
	if err != nil && !client.Is(err, api.NotInForce) {
		r.Say("the rollout goes on; `peer status` shows it")
	}
	if err != nil || failed == "" {
		return err
	}

	r.Say("%s", failed)
	return r.fail(ctx, failed)
}

// refreshes reports whether an edit asks for a newer image of some container.
func refreshes(before, after api.Fields) bool {
	return slices.ContainsFunc(after.Keys("spec.containers"), func(name string) bool {
		path := api.Child("spec.containers", name) + ".refresh"
		return after.Has(path) && after[path] != before[path]
	})
}

// confirm ends a rollout whose workloads run. It fails if one that was to get a newer image could not ask for it. Going back
// would not help then.
func (s Session) confirm(ctx context.Context, refreshed []*apiv1.Key) error {
	_, pods, err := (&watcher{Session: s, workloads: refreshed}).read(ctx)
	if err != nil {
		return err
	}

	for _, p := range pods {
		if stale := pod.StaleImages(p.GetObject().GetStatus()); len(stale) > 0 {
			return fmt.Errorf("the pods run, but in %s, %s; fix that, and deploy again", client.KeyOf(p.GetObject().GetKey()), stale[0])
		}
	}

	s.Say("deployed")
	return nil
}

// withRerun returns an edit that also starts its job, if that has failed and stays as it is. Its old failure would undo a rollout that
// removes the cause.
func (s Session) withRerun(e *apiv1.Edit, old *apiv1.Object) *apiv1.Edit {
	spec, status := api.Fields(old.GetFields()), api.Fields(old.GetStatus())
	if !hasPods(e.GetFields()) || runsLater(e.GetFields()) || status.String("status.last") != job.Failed {
		return e
	}

	s.Say("%s has failed before, and runs again", client.KeyOf(e.GetKey()))
	fields := maps.Clone(e.GetFields())
	fields[job.FieldRun] = api.Int(job.NextRun(spec, status))
	return &apiv1.Edit{
		Kind: e.GetKind(), Key: e.GetKey(), Fields: fields, Unset: e.GetUnset(), BaseRev: e.GetBaseRev(),
		MustExist: e.GetMustExist(), MustNotExist: e.GetMustNotExist(), Seen: e.GetSeen(),
	}
}

// runsLater reports whether a spec is of a job that a rollout does not start.
func runsLater(f api.Fields) bool { return f.Has("spec.schedule") || f.Bool("spec.manual") }

func hasPods(f api.Fields) bool { return len(f.Keys("spec.containers")) > 0 }
