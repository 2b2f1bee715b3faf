package updater

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/project"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Plan returns the update of a project's tags, whatever the schedules, and pulls its images. A key with a name limits it to the tags of
// that deployment. It has no edits if no tag has moved. Unlike an automatic update, it also returns to an earlier image.
func (u *Updater) Plan(ctx context.Context, key api.Key) (project.Change, error) {
	var all group
	err := u.cfg.Query(ctx, func(c *peer.Core) {
		for _, o := range c.Objects("Deployment") {
			if o.Key.Namespace == key.Namespace && !o.Deleted {
				all = append(all, subjectOf(c, o.Key))
			}
		}
	})
	if err != nil {
		return project.Change{}, err
	}

	named := slices.DeleteFunc(slices.Clone(all), func(s *subject) bool { return key.Name != "" && s.key != key })
	if len(named.tags()) == 0 {
		const format = "found no deployment with a registry's tag in %s; `peer deploy` rolls out a new build"
		return project.Change{}, api.Errorf(api.NotFound, format, path.Join(key.Namespace, key.Name))
	}

	moves, err := u.moves(ctx, all, named.tags(), u.cfg.Now())
	if err == nil {
		err = u.pull(ctx, moves)
	}
	if err != nil || len(moves) == 0 {
		return project.Change{}, err
	}

	var change project.Change
	err = u.cfg.Query(ctx, func(c *peer.Core) { change = changeOf(c, moves) })
	return change, err
}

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

	var change project.Change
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

// changeOf returns the change set that gives deployments and their jobs the new images.
func changeOf(c *peer.Core, moves []move) project.Change {
	var edits patches
	for _, m := range moves {
		for _, container := range slices.Concat(m.behind, m.idle) {
			s, field := container.of, container.path(update.Images)
			if s.fields.String(field) == m.image() {
				continue // its rollout has not ended
			}
			edit := edits.of(s.key, s.history)
			edit.Fields[field], edit.Fields[update.FieldTrial] = api.Str(m.image()), api.Int(int64(s.history.Number()+1))
			edit.Unset = append(edit.Unset, container.path(update.Found))
		}
	}

	for _, m := range moves {
		for _, o := range jobsOf(c, m) {
			seen, _ := c.See(o.Key)
			for _, name := range o.Fields.Keys("spec.containers") {
				if update.Tag(o.Fields, name) == m.tag {
					pinJob(edits.of(o.Key, seen.Folded), o.Fields, name, m)
				}
			}
		}
	}
	return project.Change{Edits: edits, Message: "update to " + describe(moves), Snapshot: true}
}

func pinJob(edit *peer.Edit, job api.Fields, container string, m move) {
	field := api.Child(update.Images, container)
	edit.Fields[field] = api.Str(m.image())
	if !update.IsBuildOf(m.tag, job.String(field)) {
		edit.Fields[api.Child(update.Original, container)] = api.Str(m.tag + "@" + m.behind[0].running[0])
	}
}

// jobsOf returns the jobs that get a tag's new image: those that its deployments wait for, and those that would otherwise look the tag
// up for a later run. Any other would run again.
func jobsOf(c *peer.Core, m move) (jobs []*lifecycle.Object) {
	var deployments []api.Key
	for _, container := range m.behind {
		deployments = append(deployments, container.of.key)
	}
	awaited := rollback.WithDependencies(c, deployments)

	for _, o := range c.Objects("Job") {
		hasTag := slices.ContainsFunc(o.Fields.Keys("spec.containers"), func(name string) bool { return update.Tag(o.Fields, name) == m.tag })
		belongs := project.RunsLater(o.Fields) || slices.Contains(awaited, o.Key)
		if o.Key.Namespace == deployments[0].Namespace && !o.Deleted && hasTag && belongs {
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
		if s := subjectOf(c, o.Key); s != nil && s.onTrial {
			point, _ := rollback.FindSet(c, rollback.SetOf(s.last)) // an update without volumes has no snapshots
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
	case s.onTrial && slices.ContainsFunc(s.containers, func(c container) bool { return len(c.running) > 0 }):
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

	editor := access.Behind(s.editor(), c.Trust().Users())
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
