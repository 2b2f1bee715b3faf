package container

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var hookFailed = rules.Rule[Hook]{
	Kind: "Pod", Code: pod.HookFailed,
	Means: "A preStop hook has failed or was killed, or a postStart hook after a crash. It lasts 24 hours, or until the hooks succeed there.",
	Judge: func(h Hook) []finding.Finding {
		if h.Age >= 24*time.Hour {
			return nil
		}

		outcome := "stopped"
		if h.Moment == "postStart" {
			outcome = "kept running"
		}
		return []finding.Finding{{
			Object: h.Workload, Severity: finding.Warning, Since: h.At, Figures: map[string]string{"hook": h.Name},
			Sentence: fmt.Sprintf("the %s hook %s %s; container %s of %s %s without the rest of its hooks",
				h.Moment, h.Name, h.Problem, h.Container, h.Pod, outcome),
			Remedy: finding.Run("Check what it has left unfinished, and read its output with %s. Make it safe to repeat, "+
				"and give it a longer timeout if it needs one.", "peer logs "+h.Workload.String()),
		}}
	},
}

// Hook describes the failure of a hook that did not hold up its pod.
type Hook struct {
	// Workload is the parent of the pod, or else the pod. A parent may have removed the pod since.
	Workload, Pod           api.Key
	Container, Moment, Name string
	// Problem continues the hook's name, as in "exited with code 1".
	Problem string
	At      time.Time
	Age     time.Duration
}
