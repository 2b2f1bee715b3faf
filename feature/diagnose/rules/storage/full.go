package storage

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

var almostFull = rules.Rule[Volume]{
	Kind: "Volume", Code: "VolumeAlmostFull",
	Means: "The data takes 90 % of the volume's size, or less for a volume below 500Mi.",
	Judge: func(v Volume) []finding.Finding {
		least := max(v.Size/10, v.FullBelow*3/2) // a small volume counts as full before 90 %
		if v.Size == 0 || v.Full || v.Size-v.Used > least {
			return nil
		}

		percent := 100 * (v.Size - least) / v.Size
		f := finding.Finding{
			Object: v.Key, Severity: finding.Warning, Effect: v.Key.String() + " is almost full",
			Figures:  map[string]string{"size": fmt.Sprint(v.Size), "used": fmt.Sprint(v.Used)},
			Sentence: fmt.Sprintf("it is almost full: its data takes at least %d %% of its size of %s", percent, api.FormatBytes(v.Size)),
			Remedy:   finding.Run("Delete some data, or raise spec.size with %s.", "peer edit "+v.Key.String()),
		}
		if v.Owner != "" {
			f.Remedy = finding.Run("Delete some data, or raise its size in spec.volumes with %s.", "peer edit "+v.Owner)
		}
		return []finding.Finding{f}
	},
}
