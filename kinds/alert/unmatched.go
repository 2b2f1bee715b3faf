package alert

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// unmatched reports the entries of spec.only that name no object within the alert's scope.
func unmatched(s *lifecycle.Scene, spec Spec) (list []finding.Finding) {
	if !s.Asked {
		return nil
	}

	for _, text := range spec.only {
		p := parsePattern(text)
		sample, err := s.Parse(p.kind + "/any")
		if err != nil || p.name == "" { // it is a code, a whole kind, a wildcard for kinds, or a custom kind
			continue
		}

		var names, beside []string // a suggestion must not show the names in other namespaces
		for _, o := range s.Cluster.Objects(sample.Kind) {
			visible := o.Key.Namespace == "" || fits(spec.Scope(), o.Key.Namespace)
			if o.Deleted || !visible || !spec.covers(o.Key, p.code) || !fits(p.namespace, o.Key.Namespace) {
				continue
			}
			names = append(names, o.Key.Name)
			if o.Key.Namespace == spec.Key.Namespace {
				beside = append(beside, o.Key.Name)
			}
		}
		if fitsAny(p.name, names) {
			continue
		}

		sentence := fmt.Sprintf("%s announces nothing for %q in its %s, since it covers no such object now", spec.Key, text, fieldOnly)
		if nearest := api.Nearest(p.name, beside); nearest != "" {
			sentence += "; the nearest name that exists is " + nearest
		}
		remedy := finding.Run("Unless that is yet to be created, correct the entry with %s.", "peer edit "+spec.Key.String())
		list = append(list, finding.Hint(onlyUnmatched, sentence, remedy))
	}
	return list
}
