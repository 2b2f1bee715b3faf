package container

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var tmpfsFull = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.TmpfsFull,
	Means: "A tmpfs of a container, or its /dev/shm, has used 95 % of its space or inodes. A cause of failures.",
	Judge: func(c Snapshot) (list []finding.Finding) {
		for _, t := range c.Kernel.Tmpfs {
			if t.Bytes.Exhausted() || t.Inodes.Exhausted() {
				list = append(list, c.Report(describeTmpfs(c.Ref, t))...)
			}
		}
		return list
	},
}

func describeTmpfs(c Ref, t Tmpfs) finding.Finding {
	f := finding.Finding{
		Layer: finding.Cause, Explains: finding.Failing,
		Figures:  map[string]string{"path": t.Path, "size": fmt.Sprint(t.Bytes.Total), "free": fmt.Sprint(t.Bytes.Free)},
		Sentence: fmt.Sprintf("has filled its tmpfs of %s at %q", api.FormatBytes(t.Bytes.Total), t.Path),
	}
	switch {
	case !t.Bytes.Exhausted():
		f.Sentence = fmt.Sprintf("has used up the %d inodes of its tmpfs at %q", t.Inodes.Total, t.Path)
		f.Remedy = finding.Advise("Delete some files there. Each takes an inode, however small it is.")
	case t.Field == "":
		f.Remedy = c.Edit("If it needs more, add a larger tmpfs with that path to " + c.Field("mounts") + " with %s.")
	default:
		f.Remedy = c.Edit("If it needs more, raise " + t.Field + ".tmpfs with %s.")
	}
	return f
}
