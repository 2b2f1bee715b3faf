package container

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var initSlow = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.InitSlow,
	Means: "`why` quotes the last line of an init container that has run for a minute.",
	Judge: func(c Snapshot) []finding.Finding {
		last := c.Output.Last
		if !c.Init || last.Text == "" || c.Age < time.Minute {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Evidence, Details: finding.Details{Quote: last.Text},
			Sentence: fmt.Sprintf("has held up the pod's start for more than a minute; its last line was %q", last.Text),
		})
	},
}
