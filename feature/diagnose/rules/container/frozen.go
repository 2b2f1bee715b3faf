package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var suspended = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ContainerSuspended,
	Means: "A container is frozen, or a signal has stopped its main process. That is critical if it is the pod's only one.",
	Judge: func(c Snapshot) []finding.Finding {
		if !c.Kernel.Frozen && c.Kernel.StoppedPID == 0 {
			return nil
		}

		restart := "peer restart " + c.Pod.String()
		f := finding.Finding{
			Severity: finding.Warning, Explains: finding.Slow | finding.Unreachable, Effect: c.Pod.String() + " does not run",
			Sentence: "is suspended: a signal such as SIGSTOP has stopped its main process",
			Remedy:   finding.Run(fmt.Sprintf("Continue it with `kill -CONT %d` on its machine, or run %%s.", c.Kernel.StoppedPID), restart),
		}
		if c.Kernel.Frozen {
			f.Sentence = "does not run: another program on its machine has frozen its cgroup"
			f.Remedy = finding.Run("Resume it with the tool that paused it, or run %s.", restart)
		}
		if c.Alone {
			f.Severity = finding.Critical
		}
		return c.Report(f)
	},
}
