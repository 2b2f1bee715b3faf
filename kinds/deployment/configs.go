package deployment

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// New values of configs are on trial like a new revision. Otherwise each pod that restarts or moves would get
// values that are known to fail. Secrets never go back, since an old password may have been revoked.

// maxPins limits the bytes of pins in the status.
const maxPins = 8 << 10

func ofConfig(pin string) bool { return strings.HasPrefix(pin, "config/") }

// configPins returns the versions of the configs that the newest revision uses, or "" if there are none or too many.
func configPins(f api.Fields) string {
	pins := slices.DeleteFunc(f.Strings(newestPins), func(pin string) bool { return !ofConfig(pin) })
	if list := api.List(pins...); len(pins) > 0 && len(list) <= maxPins {
		return list
	}
	return ""
}

// differing returns the configs and secrets whose versions differ between two lists of pins.
func differing(a, b []string) (sources []string) {
	for _, pin := range slices.Concat(a, b) {
		if source, _, _ := strings.Cut(pin, ":"); slices.Contains(a, pin) != slices.Contains(b, pin) && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	return sources
}

// fieldWorking has the pins with which all pods last worked.
const fieldWorking = "status.trial.workingPins"

// workingPins returns the new value of fieldWorking, or "".
func (d *deployment) workingPins() string {
	pins := d.in.Fields[newestPins]
	if len(d.slots) == 0 || hasYoungPod(d.slots, d.want) || slices.ContainsFunc(d.slots, func(s slot) bool {
		return !s.serving || !s.running || s.template != d.newest
	}) {
		return d.in.Previous[fieldWorking]
	}
	if len(pins) > maxPins {
		return ""
	}
	return pins
}

// newValues names the changed configs and secrets as the end of a message. It returns "" unless a pod that has their
// new values does not serve.
func (d *deployment) newValues() string {
	old, pins := d.in.Previous.Strings(fieldWorking), d.in.Fields.Strings(newestPins)
	sources := slices.DeleteFunc(differing(old, pins), func(source string) bool { return !slices.Contains(old, source) || !slices.Contains(pins, source) })
	if len(sources) == 0 || !slices.ContainsFunc(d.slots, func(s slot) bool { return slices.Contains(d.want, s.template) && !s.serving }) {
		return ""
	}
	for i, source := range sources {
		kind, name, _ := strings.Cut(source, "/")
		sources[i] = api.Key{Kind: kind, Namespace: d.in.Key.Namespace, Name: name}.String()
	}
	return fmt.Sprintf(" after a change of %s (to undo it: `peer rollback %s --to REVISION`)", strings.Join(sources, ", "), sources[0])
}

// retreat returns the template to which the pods return after a failed trial, and says so.
func (d *deployment) retreat(trial api.Fields) (hash, message string) {
	f := d.in.Fields
	hash, revision := d.previous, "revisions.previous"
	message = fmt.Sprintf("revision %d failed, so the pods are back at revision %d", f.Int("revisions.newest"), f.Int(revision))
	if trial.Has("proven") {
		hash, revision, message = d.newest, "revisions.newest", fmt.Sprintf("new values failed, so the pods run revision %d", f.Int("revisions.newest"))
	} else if trial["passed"] != f[revision] {
		return hash, message
	}
	spec, good := d.templates[hash].Clone(), trial.Strings("passedPins")
	pins := spec.Strings(pod.FieldPins)
	changed := slices.DeleteFunc(differing(pins, good), func(source string) bool { return !ofConfig(source) })
	if len(good) == 0 || len(changed) == 0 {
		return hash, message
	}
	spec[pod.FieldPins] = api.List(append(good, slices.DeleteFunc(pins, ofConfig)...)...) // configs sort before secrets
	return d.template(spec, revision), message + " with the earlier values of " + strings.Join(changed, ", ")
}
