package oci

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/internal/base/wake"
)

// Kill kills all processes of a pod, and waits until they have ended. [Runtime.Watch] reports the exits.
func Kill(ctx context.Context, namespace, podID string) error {
	cgroup := podCgroup(namespace, podID)
	for {
		found := processes(cgroup)
		if len(found) == 0 {
			return nil
		}

		killCgroup(cgroup, found)
		if !wake.After(ctx, 10*time.Millisecond) {
			return fmt.Errorf("kill the pod: %w", context.Cause(ctx))
		}
	}
}
