package deployment

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// lookups are the facts that a decision takes from the cluster as it runs. Unlike the reads, their changes don't run the step.
// As reads they would make peers of earlier releases, which don't derive them, see the step as outdated for ever.
type lookups struct {
	// Details has more about each slot's pod.
	Details map[int]podDetails
	// Advice is the current conclusion from measurements, or zero.
	Advice Advice

	// Restores is the revision of which the newest one is a rollback, or 0.
	Restores int64
	// OlderSpec returns the template of a revision before the previous one, or nil if the history lacks it.
	OlderSpec func(revision int64) api.Fields
	// ProvenAtRest is the template with which all pods have served ever since the last decision, and for long enough, or "".
	// A deployment's first pods prove their template so. So do those of version 0.3.0, which records no proofs.
	ProvenAtRest hash
}

// podDetails are the lookups about one pod.
type podDetails struct {
	Spec     api.Fields
	Revision int64
	// Digests are the images that its containers have resolved. Untrusted is true if a member did that, and not a manager.
	Digests   map[string]string
	Untrusted bool
	// Resolved has those of Digests that a manager has got for the containers' current images. It is nil for a pod that serves.
	Resolved map[string]string
	// Crashed is true if one of its containers has failed before.
	Crashed bool
	// Unsteady is true if it serves, but has yet to pass a probe, or has just started. Unlike [podState.Proving], it is always known.
	Unsteady bool
	// Absent is true if it would not start with any template: it is stopped, or its machine is silent.
	Absent bool
	// LocalFault is true if it lacks a machine, its volumes or its ports. A fix of the program would not start there either.
	LocalFault bool
}

// lookUp returns the lookups of a deployment, without its advice.
func lookUp(o *lifecycle.Object, s state, c lifecycle.Cluster) lookups {
	l := lookups{
		Details:      make(map[int]podDetails, len(s.Slots)),
		Restores:     int64(o.Revisions.Restores),
		OlderSpec:    func(revision int64) api.Fields { return olderSpec(o, revision, c) },
		ProvenAtRest: provenAtRest(o, c.Now()),
	}

	for _, slot := range s.Slots {
		p, exists := c.Object(s.podKey(slot.Index))
		if !exists {
			continue
		}
		l.Details[slot.Index] = detailsOf(p, slot.serving(), c)
		if slot.serving() && !s.Last.Proofs.Value.has(slot.Template) {
			awaitWarmUp(p, c)
		}
	}
	return l
}

func detailsOf(p *lifecycle.Object, serving bool, c lifecycle.Cluster) podDetails {
	image := p.Results["image"]
	d := podDetails{
		Spec:      p.Fields,
		Revision:  parentOf(p).Revision(),
		Digests:   maps.Collect(fields.PodStatus(image.Outputs).Images().All()),
		Untrusted: image.Untrusted,
		Unsteady:  serving && (!warmUpEnd(p, c.Now()).IsZero() || !pod.PassedProbes(p)),
		Crashed:   hasCrashed(p),
		Absent:    isAbsent(p, c),
	}

	if !serving {
		d.Resolved = map[string]string{}
		for container := range d.Digests { // the order has no effect
			d.Resolved[container] = pod.ResolvedDigest(p, container)
		}
	}

	d.LocalFault = slices.ContainsFunc([]string{"schedule", "admit", "storage", "network"}, func(step string) bool {
		return p.Results[step].Phase == lifecycle.PhaseFailed
	})
	return d
}

func olderSpec(o *lifecycle.Object, revision int64, c lifecycle.Cluster) api.Fields {
	i := slices.IndexFunc(o.Revisions.Older, func(r lifecycle.Revision) bool { return int64(r.Number) == revision })
	if i < 0 {
		return nil
	}
	return pinnedTemplateOf(o.Key.Namespace, o.Revisions.Older[i].Fields, c)
}

func provenAtRest(o *lifecycle.Object, now time.Time) hash {
	last, status := o.Results[StepPods], statusOf(o)
	if last.Phase != lifecycle.PhaseDone || status.Updated() == 0 || now.Sub(last.Finished) < minUptimeAgain {
		return ""
	}
	return trialID(status.Trial().ID()).template()
}
