package deploy

import (
	"context"
	"errors"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// PodCheck examines a pod that is ready. It fails while the pod does not work yet. proven means that the pod has shown that
// it works; without that, it must stay ready for a while.
type PodCheck func(pod *apiv1.Object) (proven bool, lacking error)

// all examines all pods. A nil check proves nothing.
func (c PodCheck) all(pods []*apiv1.ObjectState) (proven bool, lacking error) {
	if c == nil {
		return false, nil
	}

	proven = true
	for _, p := range pods {
		works, lacking := c(p.GetObject())
		if lacking != nil {
			return false, lacking
		}
		proven = proven && works
	}
	return proven, nil
}

// Await prints the steps of new workloads until they run, and fails if one doesn't. It changes nothing. check is optional.
func (s Session) Await(ctx context.Context, workloads []*apiv1.Key, check PodCheck) error {
	w := s.watch(ctx, nil) // no pod counts as old
	w.workloads, w.check, w.began = workloads, check, time.Time{}
	failed, err := w.follow(ctx)
	if failed != "" {
		return errors.New(failed)
	}
	return err
}
