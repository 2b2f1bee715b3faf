package storage

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var outOfInodes = rules.Rule[Volume]{
	Kind: "Pod", Code: pod.InodesExhausted,
	Means: "The file system of a volume that a container writes to has used 95 % of its inodes.",
	Judge: func(v Volume) []finding.Finding {
		if len(v.Mounts) == 0 || !v.Inodes.Exhausted() {
			return nil
		}

		f := finding.Finding{
			Severity: finding.Warning, Effect: v.Key.String() + " runs out of inodes",
			Figures:  map[string]string{"volume": v.Key.String(), "inodes": fmt.Sprint(v.Inodes.Total), "free": fmt.Sprint(v.Inodes.Free)},
			Sentence: "is running out of inodes in " + v.Key.String(),
			Remedy:   finding.Advise("Delete some files, or give the volume a larger size. Each file takes an inode, however small it is."),
		}
		if v.Inodes.Free == 0 {
			f.Sentence, f.Explains = "has run out of inodes in "+v.Key.String(), finding.Failing
		}
		return v.Mounts[0].Of.Report(f)
	},
}
