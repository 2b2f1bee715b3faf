package container

import (
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var fileNotOpened = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.FileNotOpened,
	Means: "No program has opened a mounted file of a config or secret. Only `why` shows that, from 10 seconds to a day after the " +
		"start.",
	Judge: func(c Snapshot) []finding.Finding {
		var files, mounts []string
		for _, m := range c.Mounts {
			if len(m.Unopened) > 0 {
				files, mounts = append(files, m.Unopened...), append(mounts, m.Path)
			}
		}
		if len(files) == 0 || c.Age < 10*time.Second || c.Age > 24*time.Hour {
			return nil
		}

		return c.Report(finding.Finding{
			Layer: finding.Evidence, Figures: map[string]string{"mounts": strings.Join(mounts, " ")},
			Sentence: fmt.Sprintf("has not opened %s since the content was written", finding.List(files)),
		})
	},
}
