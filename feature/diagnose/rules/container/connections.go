package container

import (
	"cmp"
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var unanswered = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ConnectionsUnanswered,
	Means: "A pod has repeated 5 first packets of TCP connections. That is a warning if a server of the cluster stays silent for 10 " +
		"seconds, and has no spec.sleep. Otherwise it is a cause of failures and slowness, unless more than 3 destinations are " +
		"silent. It ends a minute later.",
	Judge: func(c Snapshot) []finding.Finding {
		u := c.Network.Unanswered
		isHarm := u.Server != "" && !u.Sleeps && u.Lasted >= 10*time.Second // one that can't wake has SleepFailed
		if u.Repeats < 5 || (u.Destinations > 3 && !isHarm) {
			return nil
		}

		f := finding.Finding{
			Object: c.Pod, Layer: finding.Cause, Explains: finding.Slow | finding.Failing,
			Details:  finding.Details{Container: c.Name, To: u.To, Unreached: u.Machines},
			Sentence: fmt.Sprintf("its connections to %s get no answer", cmp.Or(u.Server, u.To)),
		}
		if u.Server == "" {
			f.Remedy = finding.Advise("Check that %s is the right address, that the server is up, and that no firewall drops the packets.", u.To)
		}
		if u.Sleeps {
			f.Sentence += ", as is usual while its pods wake"
		}
		if isHarm {
			f.Layer, f.Severity, f.Symptom = finding.Harm, finding.Warning, finding.Unreachable
			f.Effect = fmt.Sprintf("%s can't reach %s", c.Pod, u.Server)
			f.Remedy = finding.Run("Run %s on the machines at both ends, and check the firewalls between them.", "peer doctor")
		}
		if u.Link != "" {
			f.Figures = map[string]string{"link": u.Link}
			f.Sentence += "; that address is in the subnet of its machine's link " + u.Link
		}
		return []finding.Finding{f}
	},
}
