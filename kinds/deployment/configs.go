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
	var changed []string
	for _, pin := range slices.Concat(pins, good) {
		if source, _, _ := strings.Cut(pin, ":"); ofConfig(pin) && slices.Contains(pins, pin) != slices.Contains(good, pin) && !slices.Contains(changed, source) {
			changed = append(changed, source)
		}
	}
	if len(good) == 0 || len(changed) == 0 {
		return hash, message
	}
	spec[pod.FieldPins] = api.List(append(good, slices.DeleteFunc(pins, ofConfig)...)...) // configs sort before secrets
	return d.template(spec, revision), message + " with the earlier values of " + strings.Join(changed, ", ")
}
