package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var mountHidesFiles = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.MountHidesFiles,
	Means: "A config, secret or tmpfs hides files of the image, or a volume has older versions of them. Only `why` shows that.",
	Judge: func(c Snapshot) (list []finding.Finding) {
		for _, m := range c.Mounts {
			if len(m.Hidden) > 0 {
				list = append(list, c.Report(finding.Finding{
					Layer: finding.Evidence, Figures: map[string]string{"path": m.Path},
					Sentence: fmt.Sprintf("has a mount at %q that hides files of its image: %q", m.Path, finding.List(m.Hidden)),
				})...)
			}
		}
		return list
	},
}
