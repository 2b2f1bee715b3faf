package deployment

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/digests"
)

// A revision keeps the digests of its first pod. All later pods get them, and so does a rollback to it.

// images are the digests that belong to a deployment's revisions.
type images struct {
	History *digests.History
	// Outdated has the slots whose pods have the newest template, but run another image.
	Outdated map[int]bool
}

// recordImages adds the digests that the pods run to the history, and finds the pods that must change to those of their revision.
func recordImages(s state, t *templates) images {
	im := images{History: digests.Load(s.Last.Digests), Outdated: map[int]bool{}}
	if s.Restores > 0 {
		im.History.Restore(t.get(t.Newest).Spec, s.Revisions.Newest, s.Restores)
	}

	readyPods, allReady := map[int64][]slot{}, true // by revision
	for _, p := range s.Slots {
		revision := s.Details[p.Index].Revision
		if t.has(p.Template) {
			revision = t.get(p.Template).Revision
		}
		if p.ready() {
			readyPods[revision] = append(readyPods[revision], p)
		}
		allReady = allReady && (p.ready() || p.leaving())
	}

	for _, revision := range slices.Sorted(maps.Keys(readyPods)) {
		im.recordRevision(s, t, revision, readyPods[revision], allReady && len(readyPods) == 1)
	}
	im.recordUnready(s, t)
	return im
}

// recordUnready gives a revision without digests those of a pod that is not ready, since its program may have changed data all the same.
func (im images) recordUnready(s state, t *templates) {
	for _, p := range s.Slots {
		if p.ready() || p.leaving() || !t.has(p.Template) {
			continue
		}

		details, revision := s.Details[p.Index], t.get(p.Template).Revision
		for _, container := range fields.PodSpec(details.Spec).Containers().Keys() {
			source := digests.SourceOf(details.Spec, container)
			if im.History.Lookup(container, revision, source) == "" {
				im.History.Record(container, revision, source, details.Resolved[container])
			}
		}
	}
}

// recordRevision handles the ready pods of one revision. all is true if the deployment has no other pods.
// Only the digests that a manager has resolved count, since a member must not choose the image of other pods.
func (im images) recordRevision(s state, t *templates, revision int64, pods []slot, all bool) {
	trusted := slices.IndexFunc(pods, func(p slot) bool { return !s.Details[p.Index].Untrusted })
	first := s.Details[pods[max(trusted, 0)].Index]
	containers := fields.PodSpec(first.Spec).Containers().Keys()
	im.History.RecordRemovals(revision, containers)

	for _, container := range containers {
		source, digest := digests.SourceOf(first.Spec, container), first.Digests[container]
		if im.History.Lookup(container, revision, source) == "" && !first.Untrusted {
			im.History.Record(container, revision, source, digest)
		}

		wanted, agree := im.History.Lookup(container, revision, source), all && !first.Untrusted
		for _, p := range pods {
			details := s.Details[p.Index]
			deviates := p.Template == t.Newest && wanted != "" && details.Digests[container] != wanted
			if deviates && im.mayCorrect(s, t.get(t.Newest), details, container) {
				im.Outdated[p.Index] = true
			}
			agree = agree && !im.Outdated[p.Index] && details.Digests[container] == digest
		}
		if agree {
			im.History.Record(container, revision, source, digest)
		}
	}
}

// mayCorrect reports whether a pod of the newest revision is updated for running another digest. The end of a rollout is final.
func (im images) mayCorrect(s state, newest template, p podDetails, container string) bool {
	refresh := digests.RefreshPath(container)
	ended := !s.Last.Trial.Complete.IsZero() && s.Last.Newest == newest.Revision
	return !ended && p.Spec[refresh] != im.podSpec(newest)[refresh] // otherwise an update would write nothing
}

// markOutdated gives the outdated pods a template that no revision has, so that the rollout updates them.
func (im images) markOutdated(slots []slot) []slot {
	slots = slices.Clone(slots)
	for i, p := range slots {
		if im.Outdated[p.Index] {
			slots[i].Template += " with another image"
		}
	}
	return slots
}

// podSpec returns the spec of a template's pods, with the digests that are known.
func (im images) podSpec(t template) api.Fields { return im.History.Locked(t.Spec, t.Revision) }

// stored returns the digests for the status. A revision that has failed keeps none, so that a retry resolves its tags again.
func (im images) stored(s state, trial trial) digests.Stored {
	history := im.History
	if trial.failed() && !trial.ValuesOnly {
		history = history.Without(s.Revisions.Newest)
	}
	return history.Store(api.Fields(s.Spec))
}
