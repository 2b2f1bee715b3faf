package deadlines

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

// dataSetAside gives a fact, since the data need not be at the volume's home, and its age grows.
var dataSetAside = rules.Rule[Aside]{
	Kind: "Volume", Code: "DataSetAside",
	Means: "A restore, a rollback or a failover has set earlier data of the volume aside. It stays until a person discards it.",
	Judge: func(a Aside) []finding.Finding {
		if a.Bytes == 0 {
			return nil
		}
		return []finding.Finding{{
			Object: a.Volume, Layer: finding.Fact, Since: a.Current, Details: finding.Details{Data: a.Name, Version: a.Version},
			Sentence: fmt.Sprintf("%s was set aside, and takes %s", a.Name, api.FormatBytesRounded(a.Bytes)),
			Remedy:   finding.Run("If you no longer need that data, delete it with %s.", fmt.Sprint("peer volume discard ", a.Volume, " ", a.Name)),
		}}
	},
}
