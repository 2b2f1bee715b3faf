package observe

import (
	"cmp"
	"slices"

	"starling.dev/starling/internal/diagnose/finding"
)

// oncePerToken keeps one finding about each token, that of the first manager by name, so that a token is one problem.
func oncePerToken(list []finding.Finding, isUntrusted func(machine string) bool) []finding.Finding {
	first := map[string]string{} // the machine, by token
	for _, f := range list {
		if f.Code == finding.TokenEnding && !isUntrusted(f.Machine) {
			first[f.Check] = min(cmp.Or(first[f.Check], f.Machine), f.Machine)
		}
	}
	return slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Code == finding.TokenEnding && f.Machine != first[f.Check] })
}
