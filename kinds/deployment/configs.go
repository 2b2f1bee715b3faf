package deployment

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/secret"
)

// New values of configs are on trial like a new revision. Otherwise each pod that restarts or moves would get
// values that are known to fail. So are the files of a Compose project. Other secrets never go back, since an old password may have
// been revoked.

// maxPins limits the bytes of pins in the status.
const maxPins = 8 << 10

func fitsStatus(pins []string) bool { return len(api.List(pins...)) <= maxPins }

// ofConfig reports whether a pin or a source belongs to a config, or to a secret that goes back like one.
func ofConfig(pin string) bool {
	return strings.HasPrefix(pin, "config/") || strings.HasPrefix(pin, "secret/"+secret.MountedPrefix)
}

// configPins returns those of some pins that belong to configs, or nil if there are too many.
func configPins(pins []string) []string {
	pins = slices.DeleteFunc(slices.Clone(pins), func(pin string) bool { return !ofConfig(pin) })
	if !fitsStatus(pins) {
		return nil
	}
	return pins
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

// workingPins returns [trial.WorkingPins].
func workingPins(s state, t *templates, wanted []hash) codec.Optional[[]string] {
	updated := count(s.Slots, func(p slot) bool { return p.ready() && p.Template == t.Newest })
	switch {
	case len(s.Slots) == 0 || updated < len(s.Slots) || anyWarmsUp(s.Slots, wanted):
		return s.Last.Trial.WorkingPins
	case !fitsStatus(s.Revisions.Pins.Value):
		return codec.Optional[[]string]{}
	}
	return s.Revisions.Pins
}

// describeNewValues names the changed configs and secrets as the end of a message. It returns "" unless a pod that has their
// new values does not serve.
func describeNewValues(s state, goal []hash) string {
	old, pins := s.Last.Trial.WorkingPins.Value, s.Revisions.Pins.Value
	sources := slices.DeleteFunc(differing(old, pins), func(source string) bool { return !slices.Contains(old, source) || !slices.Contains(pins, source) })
	if len(sources) == 0 || !slices.ContainsFunc(s.Slots, func(p slot) bool { return slices.Contains(goal, p.Template) && !p.serving() }) {
		return ""
	}

	for i, source := range sources {
		kind, name, _ := strings.Cut(source, "/")
		sources[i] = api.Key{Kind: kind, Namespace: s.Key.Namespace, Name: name}.String()
	}
	return fmt.Sprintf(" after a change of %s (to undo it: `peer rollback %s --to REVISION`)", strings.Join(sources, ", "), sources[0])
}
