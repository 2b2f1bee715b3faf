package updater

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// This file plans the updates that people ask for. Unlike automatic ones, they also follow loaded images, return to earlier ones, and
// include jobs, single pods and stopped workloads for their own sake.

var errNotLoaded = errors.New("no machine has this image; load it with `peer image load -f FILE`")

// Plan returns the update of a project's tags, whatever the schedules, and pulls its images. A key with a name limits it to the tags of
// that workload, or of some of its containers. It has no edits if no tag has moved.
func (u *Updater) Plan(ctx context.Context, key api.Key, containers ...string) (projects.Change, error) {
	var all group
	if err := u.cfg.Query(ctx, func(c *peer.Core) { all = requested(c, key) }); err != nil {
		return projects.Change{}, err
	}

	named := slices.DeleteFunc(slices.Clone(all), func(s *subject) bool { return key.Name != "" && s.key != key })
	for _, s := range named {
		if err := s.limitTo(containers); err != nil {
			return projects.Change{}, err
		}
	}
	if len(named.tags()) == 0 {
		const format = "found no deployment, job or single pod with a tag in %s; `peer deploy` rolls out a new build"
		return projects.Change{}, api.Errorf(api.NotFound, format, path.Join(key.Namespace, key.Name))
	}

	moves, err := u.requestedMoves(ctx, all, named.tags(), key)
	if err == nil {
		err = u.pull(ctx, moves)
	}
	if err != nil || len(moves) == 0 {
		return projects.Change{}, err
	}

	var change projects.Change
	var fault error
	err = u.cfg.Query(ctx, func(c *peer.Core) { change, fault = changeOf(c, moves), refuseOldPeers(c, moves) })
	if err != nil {
		return change, err
	}
	return change, fault
}

// limitTo drops all but some containers and their init containers. Without any, it keeps all.
func (s *subject) limitTo(containers []string) error {
	if len(containers) == 0 {
		return nil
	}

	all := s.fields.Keys("spec.containers")
	for _, name := range containers {
		if !slices.Contains(all, name) {
			return api.Errorf(api.NotFound, "%s has no container %s; it has %s", s.key, name, finding.List(all))
		}
	}

	isNamed := func(name string) bool { return slices.Contains(containers, name) }
	var kept []container
	for _, c := range s.containers {
		if isNamed(c.name) || slices.ContainsFunc(update.Programs(s.fields, c.name), isNamed) {
			kept = append(kept, c)
		}
	}
	s.containers = kept
	return nil
}

// requested returns the workloads of a project that an update may change. One that would run its work again counts only if the key names
// it, or if a deployment waits for it.
func requested(c *peer.Core, key api.Key) (all group) {
	var deployments []api.Key
	for _, o := range c.Objects("Deployment") {
		if o.Key.Namespace == key.Namespace && !o.Deleted {
			deployments = append(deployments, o.Key)
		}
	}
	wanted := slices.Concat(deployments, rollback.WithDependencies(c, deployments), []api.Key{key})

	for _, o := range slices.Concat(c.Objects("Deployment"), c.Objects("Job"), c.Objects("Pod")) {
		isOwned := o.Fields.Has(api.ParentPath+".object") || o.Fields.Has(pod.FieldOneOff)
		if o.Key.Namespace != key.Namespace || o.Deleted || isOwned {
			continue
		}
		if s := subjectOf(c, o.Key); slices.Contains(wanted, o.Key) || !wouldRepeatWork(c, s, o) {
			s.addKeptDigests(c, o)
			all = append(all, s)
		}
	}
	return all
}

// wouldRepeatWork reports whether another image would start a job at once, or a single pod that has finished.
func wouldRepeatWork(c *peer.Core, s *subject, o *lifecycle.Object) bool {
	if s.kind.RunsToEnd {
		return !job.RunsLater(o.Fields)
	}
	return s.kind.HasContainers && pod.Finished(o, c.Cluster(nil))
}

// addKeptDigests gives the containers that don't run the digests with which they would start. The pods of a job are earlier runs.
func (s *subject) addKeptDigests(c *peer.Core, o *lifecycle.Object) {
	for i, container := range s.containers {
		kept := pod.KeptDigest(s.status, pod.DigestLoop(s.kind), o.Rev, s.fields, container.name)
		if s.kind.RunsToEnd {
			kept = job.NextDigest(o, c.Cluster(nil), container.name)
			s.containers[i].running = nil
		}
		if kept != "" && !s.containers[i].hasRun() {
			s.containers[i].running = []string{kept}
		}
	}
}

// requestedMoves returns those of some tags that have moved. A named workload that has never run gets the current image in any case,
// since its machine may have an older one.
func (u *Updater) requestedMoves(ctx context.Context, g group, tags []string, named api.Key) (list []move, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	isNamed := func(c container) bool { return c.of.key == named }
	for _, tag := range tags {
		all := g.following(tag)
		if !slices.ContainsFunc(all, container.hasRun) && !slices.ContainsFunc(all, isNamed) {
			continue
		}

		m, err := u.latest(ctx, tag, all)
		if errors.Is(err, errNotLoaded) && named.Name == "" {
			continue // the project's other tags may have moved
		}
		if err != nil {
			return nil, err
		}
		if len(m.behind) == 0 && slices.ContainsFunc(m.idle, isNamed) {
			m.behind, m.idle = m.idle, nil
		}
		if len(m.behind) > 0 {
			list = append(list, m)
		}
	}
	return list, nil
}

// latest compares containers with the latest image of their tag. For a registry's tag, a loaded image counts if it is new to them, or if
// they run it and the registry fails.
func (u *Updater) latest(ctx context.Context, tag string, all []container) (move, error) {
	loaded := move{tag: tag, digest: u.cfg.Registry.LoadedDigest(ctx, tag)}
	for _, c := range all {
		loaded.add(c, !slices.ContainsFunc(c.running, func(digest string) bool { return digest != loaded.digest }))
	}
	ranBefore := slices.ContainsFunc(all, func(c container) bool { return slices.Contains(c.earlier(), loaded.digest) })

	switch {
	case loaded.digest == "" && !update.IsInRegistry(tag):
		return move{}, api.Errorf(api.NotFound, "%s: %w", tag, errNotLoaded)
	case loaded.digest == "":
		return u.inRegistry(ctx, tag, all, u.cfg.Now())
	case !update.IsInRegistry(tag), len(loaded.behind) > 0 && !ranBefore:
		return loaded, nil
	}

	pulled, err := u.inRegistry(ctx, tag, all, u.cfg.Now())
	if err != nil && len(loaded.behind) == 0 {
		return loaded, nil
	}
	return pulled, err
}

// refuseOldPeers fails if the peer of some machine would ignore a part of an update.
func refuseOldPeers(c *peer.Core, moves []move) error {
	for _, m := range moves {
		for _, container := range slices.Concat(m.behind, m.idle) {
			if old := c.BehindForUpdate(container.of.key, m.tag); old != "" {
				const format = "the peer of %s is too old to update %s in %s; nothing was changed. Run `peer upgrade`"
				return api.Errorf(api.Invalid, format, old, m.tag, container.of.key)
			}
		}
	}
	return nil
}
