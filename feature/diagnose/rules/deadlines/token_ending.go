package deadlines

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

var tokenEnding = rules.Rule[Token]{
	Kind: "Machine", Code: finding.TokenEnding,
	Means: "A token that was used in the last 35 days ends within a quarter of its life, at most 7 days, or has ended that recently. " +
		"It is a notice if the token was made for a day or less.",
	Judge: func(t Token) []finding.Finding {
		const day = 24 * time.Hour
		life := t.Expires.Sub(t.Created)
		margin := min(life/4, 7*day)
		if t.Expires.Sub(t.Now).Abs() > margin || t.Now.Sub(t.Used) > 35*day {
			return nil
		}

		severity := finding.Warning
		if life.Round(time.Hour) <= day { // such a token is meant to end
			severity = finding.Notice
		}

		verb := "is in use, and ends"
		if !t.Now.Before(t.Expires) {
			verb = "was in use, and ended"
		}
		return []finding.Finding{{
			Severity: severity, Since: t.Expires.Add(-margin), Topic: "users",
			Details:  finding.Details{Check: t.Name, Advice: severity == finding.Notice},
			Sentence: fmt.Sprintf("the token %s %s at %s", t.Name, verb, t.Expires.UTC().Format("2006-01-02 15:04 MST")),
			Remedy:   finding.Run("Create another for its clients with `peer user token`, and then run %s.", "peer user remove "+t.Name),
		}}
	},
}
