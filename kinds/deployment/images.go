package deployment

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/lifecycle"
)

// A revision keeps the digests of its first ready pod. All later pods get them, and so does a rollback to it.
//
// The digests of the pods are read from the cluster, and are no derived fields. Otherwise peers of earlier releases
// would hash other reads, and never see the deployment converge.

// servingPod is a pod that is ready with its spec.
type servingPod struct {
	slot     *slot
	object   *lifecycle.Object
	revision int64
}

func (p servingPod) digest(container string) string {
	return p.object.Results["image"].Outputs.String(api.Child("status.images", container))
}

// trusted reports whether a manager has resolved the pod's tags. A member must not choose the image of other pods.
func (p servingPod) trusted() bool { return !p.object.Results["image"].Untrusted }

// fieldExempt has the last revision that began before all peers understood locks. Its pods may run different digests, and
// must not restart because of an upgrade.
const fieldExempt = "status.loops." + LoopDeployment + ".exempt"

// learnImages records the digests that the pods run, and marks the pods that must change to those of their revision.
// restores is the revision of which the newest one is a rollback, or 0.
func (d *deployment) learnImages(c lifecycle.Cluster, restores uint64) {
	d.images, d.locks = digests.Read(d.in.Previous, LoopDeployment), digests.Supported(c)
	switch {
	case !d.locks:
		d.exempt = d.revs[d.newest]
	case d.in.Previous.Has(fieldExempt):
		d.exempt = d.in.Previous.Int(fieldExempt)
	default:
		d.exempt = d.in.Previous.Int("status.newest")
	}
	d.restoreImages(int64(restores))

	byRevision, waiting := map[int64][]servingPod{}, false
	for i := range d.slots {
		s := &d.slots[i]
		o, ok := c.Object(d.key(s.index))
		if !ok || s.leaving {
			continue
		}

		revision, known := d.revs[s.template]
		if !known {
			revision = o.Fields.Int("spec.parent.revision")
		}
		if s.serving && s.running {
			byRevision[revision] = append(byRevision[revision], servingPod{s, o, revision})
		} else {
			waiting = true
		}
	}

	for _, revision := range slices.Sorted(maps.Keys(byRevision)) {
		d.learnRevision(byRevision[revision], !waiting && len(byRevision) == 1)
	}
}

// restoreImages gives the newest revision the digests of the one that it restores, unless it has its own by now.
func (d *deployment) restoreImages(restored int64) {
	spec, newest := d.templates[d.newest], d.revs[d.newest]
	for _, container := range spec.Keys("spec.containers") {
		if source := digests.SourceOf(spec, container); restored > 0 && !d.images.Has(container, newest) {
			d.images.Record(container, newest, source, d.images.Lookup(container, restored, source))
		}
	}
}

// learnRevision handles the serving pods of one revision. all is true if the deployment has no other pods.
func (d *deployment) learnRevision(pods []servingPod, all bool) {
	first, stale := pods[max(slices.IndexFunc(pods, servingPod.trusted), 0)], map[*slot]bool{}
	containers := first.object.Fields.Keys("spec.containers")
	d.images.RecordRemovals(first.revision, containers)

	for _, container := range containers {
		source := digests.SourceOf(first.object.Fields, container)
		if d.images.Lookup(container, first.revision, source) == "" && first.trusted() {
			d.images.Record(container, first.revision, source, first.digest(container))
		}

		wanted, agree := d.images.Lookup(container, first.revision, source), all && first.trusted()
		for _, p := range pods {
			stale[p.slot] = stale[p.slot] || d.deviates(p, container, wanted)
			agree = agree && !stale[p.slot] && p.digest(container) == first.digest(container)
		}
		if agree { // also after `peer restart` has resolved the tag again in each pod
			d.images.Record(container, first.revision, source, first.digest(container))
		}
	}

	for _, p := range pods {
		if stale[p.slot] {
			p.slot.template += " with another image"
		}
	}
}

// deviates reports whether a pod must change because it runs another digest than the newest revision. The end of a
// rollout is final, and so is a person's restart of the pod.
func (d *deployment) deviates(p servingPod, container, wanted string) bool {
	f, refresh := p.object.Fields, api.Child("spec.containers", container)+".refresh"
	if p.slot.template != d.newest || p.revision <= d.exempt || p.digest(container) == wanted || wanted == "" {
		return false
	}

	ended := d.in.Previous.Has("status.trial.complete") && d.in.Previous.Int("status.newest") == p.revision
	restarted := f.Int("lifecycle.restart") != 0 && f.Int("spec.parent.revision") == p.revision
	unchanged := f[refresh] == d.podSpec(d.newest)[refresh] // changing the pod would write nothing
	return !ended && !restarted && !unchanged
}

// podSpec returns the spec of a template's pods, with the digests that are known.
func (d *deployment) podSpec(template string) api.Fields {
	spec, revision := d.templates[template].Clone(), d.revs[template]
	for _, container := range spec.Keys("spec.containers") {
		source := digests.SourceOf(spec, container)
		digest := d.images.Lookup(container, revision, source)
		if d.locks && digest != "" && !strings.Contains(source.Image, "@") {
			spec[api.Child("spec.containers", container)+".refresh"] = api.Str(digests.Lock(source.Refresh, revision, digest))
		}
	}
	return spec
}

// writeImages adds the digests to the outputs. A revision that has failed keeps none, so that a retry resolves its tags again.
func (d *deployment) writeImages(out lifecycle.Outputs, trial api.Fields) {
	if trial.Has("failure") && !trial.Has("proven") {
		d.images.Forget(d.revs[d.newest])
	}
	d.images.Write(out, d.in.Fields)
	out[fieldExempt] = api.Int(d.exempt)
}

// newestPodSpec implements [lifecycle.Rollout.Child].
func newestPodSpec(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	fields := o.Fields.Clone()
	maps.Copy(fields, derive(o, c))

	d := newDeployment(lifecycle.Inputs{Key: o.Key, ID: o.ID, Fields: fields, Previous: o.Results["pods"].Outputs})
	d.learnImages(c, o.Revisions.Restores)
	return d.podSpec(d.newest)
}
