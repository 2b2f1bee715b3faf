package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var awaitsLock = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.AwaitsLock,
	Means: "A container waits for a file lock of another pod or of a program of the machine. A cause of slowness and of closed " +
		"ports.",
	Judge: func(c Snapshot) []finding.Finding {
		lock := c.Lock
		if lock.PID == 0 || lock.Holder.Pod == c.Pod {
			return nil
		}

		who, remedy := lock.Holder.Pod.String(), finding.Advise("Unless it should wait, give each pod its own files.")
		switch {
		case lock.Holder.Owner == "":
			who = fmt.Sprintf("process %d of its machine", lock.PID)
			remedy = finding.Advise("See with `ps -fp %d` on the machine what holds the lock, and whether that may end.", lock.PID)
		case lock.Holder.Pod.Namespace != c.Pod.Namespace: // its name may be hidden from the reader
			who = "a pod of another namespace"
		case lock.Holder.Owner == c.Owner:
			remedy.Text += " A rollout stops the old pod first with spec.surge: 0 and spec.unavailable: 1."
		}

		sentence := fmt.Sprintf("is waiting for a file lock that %s holds", who)
		if lock.Path != "" {
			sentence += fmt.Sprintf("; the file is %q", lock.Path)
		}
		return c.Report(finding.Finding{Layer: finding.Cause, Explains: finding.Slow | finding.Refused, Sentence: sentence, Remedy: remedy})
	},
}
