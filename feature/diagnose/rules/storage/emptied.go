package storage

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var emptied = rules.Rule[Volume]{
	Kind: "Pod", Code: pod.VolumeEmptied,
	Means: "In the last hour, a volume lost the data directory of PostgreSQL, MySQL or MongoDB. That is a warning if the server had " +
		"run for 5 minutes, or has crashed. Otherwise only `why` shows it.",
	Judge: func(v Volume) []finding.Finding {
		if len(v.Mounts) == 0 || v.Loss == nil || v.Loss.Age >= time.Hour {
			return nil
		}

		m := v.Mounts[0]
		f := finding.Finding{
			Layer: finding.Evidence, Figures: map[string]string{"volume": v.Key.String()},
			Sentence: fmt.Sprintf("has lost the database in %s; its files were removed, and any database at %q is a new one", v.Key, m.Path),
		}
		if !m.Batch && (v.Loss.Crashed || v.Loss.Uptime >= 5*time.Minute) {
			f.Layer, f.Severity, f.Explains, f.Effect = finding.Harm, finding.Warning, finding.Failing, v.Key.String()+" has lost its data"
			f.Remedy = finding.Run("Unless that was intended, stop the writers and restore the data. %s says whether there is a backup.",
				"peer why --details "+v.Key.String())
		}
		return m.Of.Report(f)
	},
}
