package deployment

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// This file connects the rule of candidate.go with the pods and the status.

// fieldProofs lists the proven templates that pods have, or may get.
const fieldProofs = "status.loops." + LoopDeployment + ".proofs"

// recordedProofs returns the proofs of a status. Version 0.3.0 records none, but says if all pods were ready with the newest template.
func recordedProofs(status api.Fields) proofs {
	if status.Has(fieldProofs) || !succeeded(status.Sub("status.trial")) || status.Int("status.updated") == 0 {
		return status.Strings(fieldProofs)
	}

	_, rest, _ := strings.Cut(status.String("status.trial.id"), "-")
	template, _, _ := strings.Cut(rest, "-")
	return proofs{template}
}

// deriveTrial adds, below the paths of the pods, what decides whether they prove a template, and where its trial takes place.
// A deployment's first template is proven by the first ready pod, since no pod waits for that.
func deriveTrial(o *lifecycle.Object, v lifecycle.Cluster, children []lifecycle.ChildState, paths []string, fields api.Fields) {
	status := o.Results[StepPods].Outputs
	proven := recordedProofs(status)
	if len(proven) == 0 || features.Behind(v, features.Orderly) != "" {
		return
	}

	hasAdditional := int64(len(children)) > status.Int("status.replicas")
	for i, c := range children {
		if c.Ready && !proven.has(fields.String(paths[i]+".template")) && (young(c, v) || !pod.PassedProbes(c.Object)) {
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

// judgeProofs returns the proofs that count now, and the candidate. The templates that pods should run must be settled.
func (d *deployment) judgeProofs(c lifecycle.Cluster, trial api.Fields) (proofs, candidate) {
	if len(d.want) == 0 { // the next pods begin like the first ones
		return nil, candidate{}
	}

	for i := range d.slots {
		s := &d.slots[i]
		if p, exists := c.Object(d.key(s.index)); exists {
			s.rejected = !slices.Contains(d.want, s.template) && p.Fields.Int("spec.parent.revision") == trial.Int("rejected")
			s.absent = isAbsent(p, c)
		}
	}
	proven := recordedProofs(d.in.Previous).with(d.slots)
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
