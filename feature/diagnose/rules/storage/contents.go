package storage

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

var contents = rules.Rule[Volume]{
	Kind: "Volume", Code: "VolumeContents",
	Means: "What takes the space of a volume that is full, or almost. `why` measures up to a few thousand files, from 4Mi on.",
	Judge: func(v Volume) []finding.Finding {
		if !v.Files.notable() {
			return nil
		}

		clause := "its files take " + api.FormatBytesRounded(v.Files.Bytes)
		if v.Files.Largest != "" {
			clause += fmt.Sprintf(", and %q has %s of that", v.Files.Largest, api.FormatBytesRounded(v.Files.LargestBytes))
		}
		return []finding.Finding{{Object: v.Key, Layer: finding.Fact, Sentence: clause, Figures: map[string]string{"contents": clause}}}
	},
}
