package daemon

import (
	"context"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// outages reports the pods whose shares are unavailable.
func (k containerChecks) outages(ctx context.Context) (found []*apiv1.Finding, err error) {
	outages := k.d.shares.Outages(ctx)
	if len(outages) == 0 {
		return nil, nil
	}

	err = k.eachStarted(ctx, func(o *lifecycle.Object) {
		for _, outage := range outages {
			if url := pod.MountedShare(o, outage.ID); outage.PodID == o.ID && url != "" {
				found = append(found, checks.ShareDown(o.Key, pod.Owner(o), url, outage))
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}
