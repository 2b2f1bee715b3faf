package loss

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const jobKind = "Job"

// isOnlyThere reports whether all of some holders are lost or silent, and at least one is lost.
func (p *prediction) isOnlyThere(holders []string) bool {
	return slices.ContainsFunc(holders, p.isLost) &&
		!slices.ContainsFunc(holders, func(m string) bool { return slices.Contains(p.remaining, m) })
}

// lacks names an image, secret or share of a pod or job that would be lost, or returns "". It also reports images to pull again.
func (p *prediction) lacks(o *lifecycle.Object) (missing string) {
	for _, container := range o.Fields.Keys("spec.containers") {
		image := o.Fields.String(api.Child("spec.containers", container) + ".image")
		_, pinned, _ := strings.Cut(image, "@")
		resolved := o.Results["image"].Outputs.String(api.Child("status.images", container))
		switch holders := p.facts.Images[cmp.Or(resolved, pinned, image)]; {
		case !p.isOnlyThere(holders):
		case strings.HasPrefix(image, "localhost/"):
			missing = fmt.Sprintf("its image %s is only on %s", image, finding.List(holders))
		default:
			p.say(Statement{Subject: "image " + image, Fate: OnlyThere, Why: "its registry must answer"})
		}
	}

	for _, use := range pod.SecretUses(o.Key.Namespace, o.Fields) {
		if holders := p.facts.Secrets[use.Secret]; p.isOnlyThere(holders) {
			missing = fmt.Sprintf("the values of %s are only on %s", use.Secret, finding.List(holders))
		}
	}
	if url, machine := p.lostShare(o); url != "" {
		missing = fmt.Sprintf("its share %s is served by %s", url, machine)
	}
	return missing
}

// jobs names the jobs whose next run could not start.
func (p *prediction) jobs() {
	for _, o := range p.after.Objects(jobKind) {
		suits := func(name string) bool {
			m, ok := p.after.Object(machineKey(name))
			return ok && pod.Suits(m, o.Fields)
		}
		ended := slices.Contains([]string{job.Succeeded, job.Failed}, o.Status().String("status.last"))
		if o.Deleted || (ended && !o.Fields.Has("spec.schedule")) { // only a person starts it again
			continue
		}

		if slices.ContainsFunc(p.after.lost, suits) && !slices.ContainsFunc(p.remaining, suits) {
			p.say(Statement{Object: o.Key, Fate: Nowhere, Why: "no remaining machine has the labels that it requires"})
		} else if missing := p.lacks(o); missing != "" {
			p.say(Statement{Object: o.Key, Fate: Waits, Why: missing})
		}
	}
}

func machineKey(name string) api.Key { return api.Key{Kind: "Machine", Name: name} }

// lostShare returns a share of a pod or a job that a lost machine serves, by its name or its address, and that machine.
func (p *prediction) lostShare(o *lifecycle.Object) (url, machine string) {
	for _, url := range pod.Shares(o.Fields) {
		s, _ := pod.ParseShare(url) // the spec is valid
		for _, machine := range p.after.lost {
			if m, ok := p.after.Object(machineKey(machine)); ok && (s.Server == machine || s.Server == m.Status().String("status.address")) {
				return url, machine
			}
		}
	}
	return "", ""
}

// shares names the shares that a lost machine serves.
func (p *prediction) shares() {
	for _, o := range p.tied(withShares) {
		if url, machine := p.lostShare(o); url != "" {
			p.say(Statement{Subject: "share " + url, Fate: Waits, Why: "its server is " + machine})
		}
	}
}

// Secrets returns the secrets of jobs, and of the pods on some machines, sorted. [Facts.Secrets] needs no others.
func Secrets(c lifecycle.Cluster, machines []string) []api.Key {
	pods := running(c, podsOn(c, machines))
	found := map[api.Key]bool{}
	for _, o := range append(pods, c.Objects(jobKind)...) {
		for _, use := range pod.SecretUses(o.Key.Namespace, o.Fields) {
			found[use.Secret] = true
		}
	}
	return slices.SortedFunc(maps.Keys(found), api.Key.Compare)
}
