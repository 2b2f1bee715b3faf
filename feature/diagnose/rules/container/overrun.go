package container

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var killedAtStop = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.KilledAtStop,
	Means: "In the last hour, a container outlasted its grace at a restart in place. Only `why` shows that.",
	Judge: func(c Snapshot) []finding.Finding {
		if c.Overrun.Grace == 0 || c.Overrun.Age >= time.Hour {
			return nil
		}
		return c.Report(finding.Finding{
			Layer:    finding.Evidence,
			Sentence: fmt.Sprintf("was killed at its last stop, since it had not exited within its grace of %s", c.Overrun.Grace),
			Remedy:   c.Edit("If it needs longer, raise spec.stop.grace with %s. Otherwise make it exit at its stop signal."),
		})
	},
}
