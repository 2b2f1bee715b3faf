package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var acceptQueueFull = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.AcceptQueueFull,
	Means: "In the last 5 minutes, a pod dropped connections at a full accept queue. A cause of slowness and of missing answers.",
	Judge: func(c Snapshot) []finding.Finding {
		if !c.Network.Overflows.recent() {
			return nil
		}
		return []finding.Finding{{
			Object: c.Pod, Layer: finding.Cause, Explains: finding.Slow | finding.Unreachable, Details: finding.Details{Container: c.Name},
			Figures:  map[string]string{"overflows": fmt.Sprint(c.Network.Overflows.Count)},
			Sentence: "it drops connections, since its program does not accept them fast enough",
			Remedy:   finding.Advise("Find out whether the program hangs. If it is busy, run more replicas, or raise its listen backlog."),
		}}
	},
}
