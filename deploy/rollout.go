package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose"
	"starling.dev/starling/internal/data/preflight"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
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

// RollOut applies the edits, and waits until their workloads run. If one fails, it restores the objects that it has
// changed or deleted. New objects stay, so that a person can inspect them.
func (s Session) RollOut(ctx context.Context, note string, edits []*apiv1.Edit) error {
	before := map[api.Key]*apiv1.Object{}
	var workloads, refreshed []*apiv1.Key
	for _, e := range edits {
		old, err := s.state(ctx, e.GetKey())
		if err != nil {
			return err
		}
		before[client.KeyOf(e.GetKey())] = old.GetObject()
		if hasPods(e.GetFields()) && !runsLater(e.GetFields()) {
			workloads = append(workloads, e.GetKey())
			if refreshes(old.GetObject().GetFields(), e.GetFields()) {
				refreshed = append(refreshed, e.GetKey())
			}
		}
	}
	w := s.watch(ctx, workloads)
	request := &apiv1.ApplyRequest{
		Edits: edits, Message: cmp.Or(note, "deploy"), Author: s.Author, Snapshot: s.Snapshot, NoSnapshot: s.NoSnapshot,
	}
	if err := preflight.Snapshots(ctx, s.Peer, request, s.Say); err != nil {
		return err
	}
	done, err := s.Peer.Apply(ctx, request)
	if err != nil {
		return err
	}
	s.Applied(done)
	if err := s.rerun(ctx, done, before); err != nil {
		return err
	}
	failed, err := w.follow(ctx)
	if err != nil {
		s.Say("the rollout goes on; `peer status` shows it")
		return err
	}
	if failed == "" {
		return s.confirm(ctx, refreshed)
	}
	s.Say("%s", failed)
	err = s.goBack(ctx, done, before)
	if len(done.GetSnapshots()) > 0 {
		const remedy = "The data was not rolled back. To return to the snapshots, run `peer rollback %s --with-data`.\n" +
			"If an earlier attempt has changed the data, name its change set instead; `peer history` lists them"
		return fmt.Errorf("%w\n"+remedy, err, done.GetChangeSet())
	}
	return err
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

// rerun starts the failed jobs that have not changed. Their old failure would undo a rollout that removes its cause.
func (s Session) rerun(ctx context.Context, done *apiv1.ApplyResponse, before map[api.Key]*apiv1.Object) error {
	for _, o := range done.GetOutcomes() {
		key := client.KeyOf(o.GetKey())
		spec, status := api.Fields(before[key].GetFields()), api.Fields(before[key].GetStatus())
		if !hasPods(spec) || o.GetResult() != "unchanged" || runsLater(spec) || status.String("status.last") != job.Failed {
			continue
		}
		s.Say("%s has failed before, and runs again", key)
		run := job.NextRun(spec, status)
		edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: o.GetKey(), Fields: api.Fields{job.FieldRun: api.Int(run)}}
		if _, err := s.Peer.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}, Message: "run", Author: s.Author}); err != nil {
			return err
		}
	}
	return nil
}

// runsLater reports whether a spec is of a job that a rollout does not start.
func runsLater(f api.Fields) bool { return f.Has("spec.schedule") || f.Bool("spec.manual") }

func hasPods(f api.Fields) bool { return len(f.Keys("spec.containers")) > 0 }

// mayHaveConverted reports whether a workload runs with volumes, or is a job that has succeeded. An older migration
// would fail on the newer schema.
func mayHaveConverted(o *apiv1.Object) bool {
	succeeded := api.Fields(o.GetStatus()).String("status.last") == job.Succeeded
	return o.GetVerdict() == "converged" && !runsLater(o.GetFields()) && (succeeded || pod.HasVolumes(o.GetFields()))
}

// goBack restores the objects, and returns the error of the whole rollout.
func (s Session) goBack(ctx context.Context, done *apiv1.ApplyResponse, before map[api.Key]*apiv1.Object) error {
	request := &apiv1.RollbackRequest{ChangeSet: done.GetChangeSet(), Message: "go back after a failed deploy", Author: s.Author}
	var workloads []*apiv1.Key
	except := ""
	for _, o := range done.GetOutcomes() {
		key := client.KeyOf(o.GetKey())
		switch now, err := s.state(ctx, o.GetKey()); {
		case err != nil:
			return err
		case before[key] == nil, volume.Is(key), compose.IsInventory(key):
			continue
		case o.GetResult() == "unchanged":
		case now != nil && now.GetObject().GetRev() != o.GetRev():
			s.Say("%s stays, because someone has changed it since", key)
			continue
		case mayHaveConverted(now.GetObject()):
			s.Say("%s stays, because its new version has run and may have converted data; `peer rollback %[1]s` goes back", key)
			except = cmp.Or(except, ", except for") + " " + key.String()
		default:
			request.Only = append(request.Only, o.GetKey())
		}
		if hasPods(before[key].GetFields()) && before[key].GetVerdict() == "converged" {
			workloads = append(workloads, o.GetKey())
		}
	}
	if len(request.Only) == 0 {
		return errors.New("the rollout failed, and there is no earlier version to go back to; the new objects stay")
	}
	s.Say("going back")
	w := s.watch(ctx, workloads)
	back, err := s.Peer.Rollback(ctx, request)
	if err != nil {
		return fmt.Errorf("the rollout failed, and so did going back: %w", client.AsError(err))
	}
	s.Applied(back)
	if failed, err := w.follow(ctx); err != nil || failed != "" {
		return cmp.Or(err, fmt.Errorf("the rollout failed, and so does the version before: %s", failed))
	}
	return errors.New("the rollout failed, and the version before is back" + except)
}
