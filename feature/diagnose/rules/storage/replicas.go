package storage

import (
	"fmt"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var databaseShared = rules.Rule[Volume]{
	Kind: "Pod", Code: pod.DatabaseShared,
	Means: "Several pods of a deployment can write to one data directory of PostgreSQL, MySQL or MongoDB. It is a warning.",
	Judge: func(v Volume) []finding.Finding {
		if v.Databases != 1 { // several may be one for each pod
			return nil
		}

		for _, m := range v.Mounts {
			isReplica := func(other Mount) bool {
				return other.Of.Owner == m.Of.Owner && other.Of.Name == m.Of.Name && other.Of.Pod != m.Of.Pod
			}
			if !m.Batch && slices.ContainsFunc(v.Mounts, isReplica) {
				return m.Of.Report(finding.Finding{
					Severity: finding.Warning, Explains: finding.Failing, Figures: map[string]string{"volume": v.Key.String()},
					Sentence: fmt.Sprintf("shares the database in %s with another replica; two servers on the same files corrupt them", v.Key),
					Remedy:   finding.Run("If they are its servers, run %s at once, and check the data.", "peer scale "+m.Of.Owner+" 1"),
				})
			}
		}
		return nil
	},
}
