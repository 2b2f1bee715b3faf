package oci

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/internal/base/wake"
)

// Kill kills all processes of a pod, and waits until they have ended. [Runtime.Watch] reports the exits.
func Kill(ctx context.Context, namespace, podID string) error {
	if err := emptyCgroup(ctx, podCgroup(namespace, podID)); err != nil {
		return fmt.Errorf("kill the pod: %w", err)
	}
	return nil
}

// emptyCgroup kills the processes in and below a cgroup, and waits until they have ended.
func emptyCgroup(ctx context.Context, cgroup string) error {
	for {
		found := processes(cgroup)
		if len(found) == 0 {
			return nil
		}

		killCgroup(cgroup, found)
		if !wake.After(ctx, 10*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}
