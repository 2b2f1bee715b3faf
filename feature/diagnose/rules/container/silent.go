package container

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var outputStopped = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.OutputStopped,
	Means: "`why` quotes the last line of a running job that has written nothing for a minute.",
	Judge: func(c Snapshot) []finding.Finding {
		last := c.Output.Last
		if !c.Job || last.Text == "" || last.Age < time.Minute {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Evidence, Since: last.First, Details: finding.Details{Quote: last.Text},
			Sentence: fmt.Sprintf("has written nothing for more than a minute; its last line was %q", last.Text),
		})
	},
}
