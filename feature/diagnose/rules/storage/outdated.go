package storage

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var outdated = rules.Rule[Volume]{
	Kind: "Pod", Code: pod.MountHidesFiles,
	Judge: func(v Volume) (list []finding.Finding) {
		for _, m := range v.Mounts {
			if len(m.Outdated) > 0 {
				list = append(list, m.Of.Report(finding.Finding{
					Layer: finding.Evidence,
					Sentence: fmt.Sprintf("sees an older %q in %q than its image has; %s got the image's files only when it was empty",
						finding.List(m.Outdated), m.Path, v.Key),
				})...)
			}
		}
		return list
	},
}
