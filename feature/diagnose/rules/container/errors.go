package container

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var errorsInOutput = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ErrorsInOutput,
	Means: "`why` quotes the latest 2 kinds of lines that look like errors, for an hour. It searches the last 5 minutes of a " +
		"container's output, and 64Ki at most.",
	Judge: func(c Snapshot) (list []finding.Finding) {
		for _, line := range c.Output.Errors {
			if line.Age >= time.Hour {
				continue
			}

			sentence := fmt.Sprintf("wrote %q", line.Text)
			if line.Text == "" {
				sentence = "wrote an error that is not quoted, as it may contain a secret"
			}
			if line.Age > 5*time.Minute {
				sentence += ", more than 5 minutes ago"
			}
			list = append(list, c.Report(finding.Finding{
				Layer: finding.Evidence, Since: line.First, Details: finding.Details{Quote: line.Text},
				Figures: map[string]string{"count": fmt.Sprint(line.Count)}, Sentence: sentence,
			})...)
		}
		return list
	},
}
