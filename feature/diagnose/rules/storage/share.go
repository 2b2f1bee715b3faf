package storage

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var shareDown = rules.Rule[Outage]{
	Kind: "Pod", Code: pod.ShareDown,
	Means: "The server of a mounted NFS or SMB share has not answered for 5 seconds, or refuses the mount now.",
	Judge: func(o Outage) []finding.Finding {
		if o.URL == "" {
			return nil
		}
		return []finding.Finding{{
			Object: o.Pod, Severity: finding.Warning, Explains: finding.Slow | finding.Failing, Since: o.Since,
			Effect: o.Pod.String() + " can't use its share", Figures: map[string]string{"share": o.URL},
			Sentence: fmt.Sprintf("can't use its share %s: %s", o.URL, o.Error),
			Remedy: finding.Run("Bring the server back; the pod then goes on by itself. If its address or export has changed, run %s.",
				"peer restart "+o.Owner),
		}}
	},
}

// Outage describes an unavailable share that was mounted for a pod.
type Outage struct {
	Pod api.Key
	// Owner is the object that a person restarts.
	Owner string
	// URL is "" if the pod's spec no longer has the share.
	URL   string
	Error string
	Since time.Time
}
