package network

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

var exemptionUsed = rules.Rule[OpenProject]{
	Kind: "Exemption", Code: "ExemptionUsed",
	Means: "Only the exemption open-project has admitted connections of another project to a machine's pods. Each machine remembers " +
		"them for 8 days, or until its peer restarts.",
	Judge: func(p OpenProject) []finding.Finding {
		if len(p.Calls) == 0 {
			return nil
		}

		var calls, lines []string
		for _, c := range p.Calls {
			calls = append(calls, fmt.Sprintf("from %s to %s port %d of %s", c.From, strings.ToUpper(c.Protocol), c.Port, c.To))
			if !slices.Contains(lines, c.Line) {
				lines = append(lines, c.Line)
			}
		}
		return []finding.Finding{{
			Object: p.Exemption, Topic: p.Exemption.String(), Severity: finding.Notice, Details: finding.Details{Check: p.Machine},
			Sentence: "other projects use this exemption; it alone admits the connections " + firstOf(calls),
			Remedy:   finding.Advise("To keep them, add %s.", firstOf(lines)),
		}}
	},
}

// firstOf lists a few texts. The others follow when these are dealt with.
func firstOf(texts []string) string {
	const most = 3
	if len(texts) <= most {
		return finding.List(texts)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(texts[:most], ", "), len(texts)-most)
}
