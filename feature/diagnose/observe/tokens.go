package observe

import (
	"starling.dev/starling/lifecycle/finding"
)

// oncePerToken makes each token one problem, and drops the word of untrusted machines on it. The warnings of all managers stay, with a
// common cause, so that an alert keeps its ID when another manager sees the token. Of the notices, the first stays.
func oncePerToken(list []finding.Finding, isUntrusted func(machine string) bool) []finding.Finding {
	kept, seen := list[:0], map[string]bool{}
	for _, f := range list {
		if f.Code == finding.TokenEnding {
			if isUntrusted(f.Machine) || (seen[f.Check] && f.Severity == finding.Notice) {
				continue
			}
			f.Root.ID, seen[f.Check] = "token/"+f.Check, true
		}
		kept = append(kept, f)
	}
	return kept
}
