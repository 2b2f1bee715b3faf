package container

import (
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var tagMoved = rules.Rule[Tag]{
	Kind: "Pod", Code: pod.TagMoved,
	Judge: func(t Tag) []finding.Finding {
		if t.Latest.Digest == t.Runs.Digest || !t.Latest.Resolved.After(t.Runs.Resolved) {
			return nil
		}
		return []finding.Finding{{
			Object: t.Pod, Layer: finding.Evidence, Since: t.Latest.Resolved,
			Figures:  map[string]string{"image": t.Image, "runs": t.Runs.Digest, "latest": t.Latest.Digest},
			Sentence: t.Image + " was loaded or pushed again, and the pod still runs the earlier image",
			Remedy:   finding.Run("If the new one works, %s moves all pods to it.", "peer update "+t.Owner),
		}}
	},
}

// Tag compares the image of a container with the one that its tag means now.
type Tag struct {
	Ref
	Image        string
	Runs, Latest Resolution
}

// Resolution is the meaning of a tag at a time.
type Resolution struct {
	Digest   string
	Resolved time.Time
}
