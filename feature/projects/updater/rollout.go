package updater

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// rollOut writes an automatic update.
func (u *Updater) rollOut(ctx context.Context, g group, moves []move) error {
	if err := u.pull(ctx, moves); err != nil {
		return err
	}

	unlock, err := u.writing.Lock(ctx, g[0].key.Namespace)
	if err != nil {
		return err
	}
	defer unlock()
	if err := u.mayBegin(ctx, moves); err != nil { // the pulls may have taken long
		return err
	}

	var change projects.Change
	if err := u.cfg.Query(ctx, func(c *peer.Core) { change = changeOf(c, moves) }); err != nil {
		return err
	}
	return u.cfg.Commit(ctx, change, g.keys())
}

// pull fetches the images, so that a failure of the registry is not blamed on them.
func (u *Updater) pull(ctx context.Context, moves []move) error {
	ctx, cancel := context.WithTimeout(ctx, windowLength)
	defer cancel()

	for _, m := range moves {
		_, err := u.cfg.Registry.Ensure(ctx, m.image())
		if err != nil && !hasCode(err, api.ImagePlatform) { // it suits the machines of the pods
			return err
		}
	}
	return nil
}

func hasCode(err error, code string) bool {
	step, ok := errors.AsType[*lifecycle.Error](err)
	return ok && step.Code == code
}

// changeOf returns the change set that gives workloads the new images.
func changeOf(c *peer.Core, moves []move) projects.Change {
	var edits patches
	for _, m := range moves {
		for _, container := range slices.Concat(m.behind, m.idle) {
			s, field := container.of, container.path(update.Images)
			if s.kind.RunsToEnd || s.fields.String(field) == m.image() {
				continue // jobs follow below, and the rollout of the others has not ended
			}

			edit := edits.of(s.key, s.history)
			edit.Fields[field] = api.Str(m.image())
			if !s.kind.HasContainers {
				edit.Fields[update.FieldTrial] = api.Int(int64(s.history.Number() + 1))
				edit.Unset = append(edit.Unset, container.path(update.Found))
			}
		}
	}

	for _, m := range moves {
		for _, o := range jobsOf(c, m) {
			seen, _ := c.See(o.Key)
			for _, name := range o.Fields.Keys("spec.containers") {
				if update.Tag(o.Fields, name) == m.tag {
					pinJob(edits.of(o.Key, seen.Folded), o.Fields, name, job.NextDigest(o, c.Cluster(nil), name), m)
				}
			}
		}
	}
	return projects.Change{Edits: edits, Message: "update to " + describe(moves), Snapshot: true}
}

// pinJob gives a job's container the new image. own is the digest that it has had, or "".
func pinJob(edit *peer.Edit, spec api.Fields, container, own string, m move) {
	field := api.Child(update.Images, container)
	edit.Fields[field] = api.Str(m.image())

	original := cmp.Or(own, cmp.Or(m.behind[0].running...))
	if original != "" && !update.IsBuildOf(m.tag, spec.String(field)) {
		edit.Fields[api.Child(update.Original, container)] = api.Str(m.tag + "@" + original)
	}
}

// jobsOf returns the jobs that get a tag's new image: those that are behind, those that its deployments wait for, and those that run
// later. Any other would run again.
func jobsOf(c *peer.Core, m move) (jobs []*lifecycle.Object) {
	var behind []api.Key
	for _, container := range m.behind {
		behind = append(behind, container.of.key)
	}
	awaited := slices.Concat(behind, rollback.WithDependencies(c, behind))

	for _, o := range c.Objects("Job") {
		hasTag := slices.ContainsFunc(o.Fields.Keys("spec.containers"), func(name string) bool { return update.Tag(o.Fields, name) == m.tag })
		belongs := job.RunsLater(o.Fields) || slices.Contains(awaited, o.Key)
		if o.Key.Namespace == behind[0].Namespace && !o.Deleted && hasTag && belongs {
			jobs = append(jobs, o)
		}
	}
	return jobs
}

// mayBegin returns why an automatic update must wait, or nil.
func (u *Updater) mayBegin(ctx context.Context, moves []move) (obstacle error) {
	err := u.cfg.Query(ctx, func(c *peer.Core) {
		onTrial := volumesOnTrial(c)
		for _, m := range moves {
			for _, container := range slices.Concat(m.behind, m.idle) {
				if obstacle == nil {
					obstacle = u.obstacleTo(c, container.of.key, jobsOf(c, m), onTrial)
				}
			}
		}
	})
	return errors.Join(err, obstacle)
}

// volumesOnTrial returns the deployments whose updates have not proved to work, by the volumes that they concern. A second update
// would disturb the trial of the first, evict its snapshots, and be undone with it.
func volumesOnTrial(c *peer.Core) map[api.Key]api.Key {
	byVolume := map[api.Key]api.Key{}
	for _, o := range c.Objects("Deployment") {
		if !o.Fields.Has(update.FieldTrial) {
			continue
		}
		if s := subjectOf(c, o.Key); s != nil && s.last.IsOnTrial() {
			point, _ := rollback.FindSet(c, rollback.SetOf(s.last.Rev)) // an update without volumes has no snapshots
			for _, snapshot := range point.Snapshots {
				byVolume[snapshot.Volume] = o.Key
			}
		}
	}
	return byVolume
}

// obstacleTo returns why a deployment must not be updated now together with some jobs, or nil.
func (u *Updater) obstacleTo(c *peer.Core, key api.Key, jobs []*lifecycle.Object, onTrial map[api.Key]api.Key) error {
	s := subjectOf(c, key)
	switch {
	case s == nil:
		return fmt.Errorf("%s was deleted", key)
	case s.last.IsOnTrial() && slices.ContainsFunc(s.containers, func(c container) bool { return len(c.running) > 0 }):
		return fmt.Errorf("the last update of %s has not proved to work; `peer update %s` goes ahead", key, key)
	case s.unfit != "":
		return fmt.Errorf("the rollout of %s %s", key, s.unfit)
	}

	changed := []api.Key{key}
	for _, o := range jobs {
		changed = append(changed, o.Key)
	}
	concerned := slices.Clone(changed)
	for _, one := range changed {
		for _, v := range rollback.VolumesOf(c, peer.ObjectPlan{Outcome: peer.Outcome{Key: one}}) {
			concerned = append(concerned, v.Key)
		}
	}

	editor := auth.Behind(s.editor(), c.Trust().Users())
	isBarred := func(key api.Key) bool { return u.privileges.MayReach(editor, c, key) != nil }
	for _, other := range concerned {
		if other.Namespace != key.Namespace { // the author of spec.update may have no rights there
			return fmt.Errorf("%s depends on a volume of another namespace, of which only a person can take a snapshot", key)
		}
		if isBarred(other) && !isBarred(key) { // the editor of a privileged deployment had the role at that time
			return fmt.Errorf("%s takes the role privileged, which %s, the last editor of %s, lacks", other, editor.User.Name, key)
		}
		if first, busy := onTrial[other]; busy && first != key {
			return fmt.Errorf("the update of %s also concerns %s, and has not proved to work", first, other)
		}
	}
	return nil
}
