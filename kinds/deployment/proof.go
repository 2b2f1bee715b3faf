package deployment

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// This file connects the rule of candidate.go with the pods and the status.

// fieldProofs lists the proven templates that pods have, or may get.
const fieldProofs = "status.loops." + LoopDeployment + ".proofs"

// provenAtRest returns the newest template of a deployment's last result, if all pods have served ever since, and for long enough.
// A deployment's first pods prove their template so, without another result. So do those of version 0.3.0, which records no proofs.
func provenAtRest(last lifecycle.Result, now time.Time) (template string, ok bool) {
	_, rest, _ := strings.Cut(last.Outputs.String("status.trial.id"), "-")
	template, _, _ = strings.Cut(rest, "-")
	return template, last.Phase == lifecycle.PhaseDone && last.Outputs.Int("status.updated") > 0 && now.Sub(last.Finished) >= minUptimeAgain
}

// isProving reports whether a ready pod has yet to pass a probe, or has only just started.
func isProving(p *lifecycle.Object, c lifecycle.Cluster) bool {
	return young(lifecycle.ChildState{Object: p, Ready: true}, c) || !pod.PassedProbes(p)
}

// deriveTrial adds, below the paths of the pods, what decides whether they prove a template, and where its trial takes place.
func deriveTrial(o *lifecycle.Object, v lifecycle.Cluster, children []lifecycle.ChildState, paths []string, fields api.Fields) {
	status := o.Results[StepPods].Outputs
	proven := proofs(status.Strings(fieldProofs))
	if (len(proven) == 0 && !replacesRevision(o)) || features.Behind(v, features.Orderly) != "" {
		return
	}

	hasAdditional := int64(len(children)) > status.Int("status.replicas")
	for i, c := range children {
		if c.Ready && !proven.has(fields.String(paths[i]+".template")) && isProving(c.Object, v) {
			fields[paths[i]+".proving"] = "true"
		}
		if hasAdditional && c.Trouble.Step == "schedule" {
			fields[paths[i]+".blocked"] = "true"
		}
		if hasAdditional && keepsFailing(c, v) {
			fields[paths[i]+".failing"] = "true"
		}
	}
}

// replacesRevision reports whether a later revision than the first has yet to reach all pods. Its pods must prove it even if nothing is
// proven, or it could pass its trial by the probes of the revision before. See [provenAtRest] for the other pods.
func replacesRevision(o *lifecycle.Object) bool {
	status := o.Results[StepPods].Outputs
	isComplete := status.Int("status.newest") == int64(o.Revisions.Newest) && status.Has("status.trial.complete")
	return o.Revisions.Previous > 0 && !isComplete
}

// keepsFailing reports whether a pod does not serve, and is unlikely to with its own template. One crash does not show that.
func keepsFailing(c lifecycle.ChildState, v lifecycle.Cluster) bool {
	restarts := c.Trouble.Step == "container" && c.Trouble.State == lifecycle.StateRetrying && c.Trouble.Result.Failures < crashes
	return stalled(c, v) && !restarts && !isAbsent(c.Object, v)
}

// isAbsent reports whether a pod would not start with any template: it is stopped, or its machine is silent.
func isAbsent(p *lifecycle.Object, c lifecycle.Cluster) bool {
	machine := p.Select("status.machine").String("status.machine")
	return p.Fields.String("lifecycle.target") == api.TargetStopped || pod.Parked(p) || (machine != "" && !c.Member(machine).Alive)
}

// hasLocalFault reports whether a pod lacks a machine, its volumes or its ports. A fix of the program would not start there either.
func hasLocalFault(p *lifecycle.Object) bool {
	return slices.ContainsFunc([]string{"schedule", "admit", "storage", "network"}, func(step string) bool {
		return p.Results[step].Phase == lifecycle.PhaseFailed
	})
}

// judgeProofs returns the proofs that count now, and the candidate. The templates that pods should run must be settled.
func (d *deployment) judgeProofs(c lifecycle.Cluster, trial api.Fields) (proofs, candidate) {
	if len(d.want) == 0 { // the next pods begin like the first ones
		return nil, candidate{}
	}

	proven := proofs(d.in.Previous.Strings(fieldProofs))
	for i := range d.slots {
		s := &d.slots[i]
		if p, exists := c.Object(d.key(s.index)); exists {
			isRejected := !slices.Contains(d.want, s.template) && p.Fields.Int("spec.parent.revision") == trial.Int("rejected")
			s.disqualified = isRejected || (s.serving && !proven.has(s.template) && isProving(p, c))
			s.absent = isAbsent(p, c) || (proven.has(s.template) && hasLocalFault(p))
		}
	}
	if o, ok := c.Object(d.in.Key); ok {
		if template, ok := provenAtRest(o.Results[StepPods], c.Now()); ok && !proven.has(template) {
			proven = append(proven, template)
		}
	}
	proven = proven.with(d.slots)
	if trial.Has("failure") && !slices.Contains(d.want, d.newest) {
		proven = proven.without(d.newest)
	}

	standby := ""
	if !proven.has(d.want[0]) {
		standby = d.standby(c, trial, proven)
	}
	proven = slices.DeleteFunc(proven, func(template string) bool {
		return d.templates[template] == nil && !slices.ContainsFunc(d.slots, func(s slot) bool { return s.template == template })
	})

	if features.Behind(c, features.Orderly) != "" { // such a machine does not say whether its pods have passed their probes
		return proven, candidate{}
	}
	return proven, candidateOf(d.want[0], standby, proven, d.in.Fields.Int(FieldPercent) < 100, d.keepsData())
}

// standby returns the latest proven template, from the pods or else from the history, or "".
func (d *deployment) standby(c lifecycle.Cluster, trial api.Fields, proven proofs) string {
	var known []string
	for _, s := range d.slots {
		if proven.has(s.template) && d.learnTemplate(c, s) {
			known = append(known, s.template)
		}
	}
	wayBack, _ := d.retreat(trial)
	known = append(known, wayBack, d.earlierTemplate(c, trial.Int("passed")))

	known = slices.DeleteFunc(known, func(template string) bool { return !proven.has(template) })
	if len(known) == 0 {
		return ""
	}
	return slices.MaxFunc(known, func(a, b string) int { return cmp.Compare(d.revs[a], d.revs[b]) })
}
