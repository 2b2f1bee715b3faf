package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var errorInLogFile = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ErrorInLogFile,
	Means: "`why` quotes an error from the last 100 lines of a log file that a container has written in the last 5 minutes. It reads" +
		" up to 4 files named `*.log`, `*_log`, `*.err` or `nohup.out`, outside of mounts.",
	Judge: func(c Snapshot) []finding.Finding {
		if c.Output.LogError == "" {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Evidence, Details: finding.Details{Quote: c.Output.LogError},
			Sentence: fmt.Sprintf("wrote to its log file %q: %q", c.Output.LogFile, c.Output.LogError),
		})
	},
}
