package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var mountEmpty = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.MountEmpty,
	Means: "A mounted directory of the machine is empty, as the mount point of a missing disk is. Only `why` shows that.",
	Judge: func(c Snapshot) (list []finding.Finding) {
		for _, m := range c.Mounts {
			if m.EmptySource != "" {
				list = append(list, c.Report(finding.Finding{
					Layer: finding.Evidence, Figures: map[string]string{"path": m.Path, "directory": m.EmptySource},
					Sentence: fmt.Sprintf("mounts the directory %q of its machine at %q, and it is empty", m.EmptySource, m.Path),
				})...)
			}
		}
		return list
	},
}
