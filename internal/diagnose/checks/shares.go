package checks

import (
	"fmt"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/data/shares"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
)

// ShareDown reports the outage of a pod's share. owner is the object that a person restarts.
func ShareDown(key api.Key, owner, url string, outage shares.Outage) *apiv1.Finding {
	const remedy = "Bring the server back; the pod then goes on by itself. If the server's address or its export has changed, run %s."
	return observe.ForDoctor(finding.Finding{
		Object: key, Code: pod.ShareDown, Severity: finding.Warning, Since: outage.Since, Figures: map[string]string{"share": url},
		Sentence: fmt.Sprintf("can't use its share %s: %v", url, outage.Cause),
		Remedy:   finding.Run(remedy, "peer restart "+owner),
	})
}
