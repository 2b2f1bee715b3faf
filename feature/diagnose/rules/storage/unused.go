package storage

import (
	"cmp"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var unused = rules.Rule[Volume]{
	Kind: "Pod", Code: pod.VolumeUnused,
	Means: "A volume is empty, while its container has written 4Mi outside of its mounts. Only `why` shows that.",
	Judge: func(v Volume) (list []finding.Finding) {
		for _, m := range v.Mounts {
			if !m.Layer.notable() {
				continue
			}

			dir, bytes := "/"+m.Layer.Largest, cmp.Or(m.Layer.LargestBytes, m.Layer.Bytes)
			list = append(list, m.Of.Report(finding.Finding{
				Layer:   finding.Evidence,
				Figures: map[string]string{"volume": v.Key.String(), "path": m.Path, "directory": dir, "bytes": fmt.Sprint(bytes)},
				Sentence: fmt.Sprintf("has nothing in %s at %q, but %s in %q, which no volume keeps",
					v.Key, m.Path, api.FormatBytesRounded(bytes), dir),
			})...)
		}
		return list
	},
}
