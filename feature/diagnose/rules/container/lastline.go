package container

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var lastLine = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.LastLine,
	Judge: func(c Snapshot) []finding.Finding {
		last := c.Output.Last
		if last.Text == "" {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Fact, Since: last.First, Details: finding.Details{Quote: last.Text}, Sentence: "has written output",
		})
	},
}
