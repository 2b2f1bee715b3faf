package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// printPodByPod prints the output of an object's current pods with the call that all releases know, in no common order.
// It fails at the end if it lacks the output of a pod that has run.
func (r *logReader) printPodByPod(ctx context.Context) (err error) {
	r.c.Term.Say("%s reports an older release, so the current pods are read one by one, in no common order, and those that have ended "+
		"are left out; run `peer upgrade`", olderMachines(r.older))

	key := r.req.GetKey()
	pods := []*apiv1.Object{{Key: key}}
	if !kinds.Catalog().Table(key.GetKind()).HasContainers {
		pods, err = client.PodsOf(ctx, r.c.Conn.Peer(), key)
	}

	var running sync.WaitGroup
	var printing sync.Mutex // also guards the counts
	failed, notRun := 0, 0
	for _, pod := range pods {
		running.Go(func() {
			err := r.readOne(ctx, pod.GetKey(), func(l *apiv1.LogLine) {
				printing.Lock()
				defer printing.Unlock()
				r.print(pod.GetKey().GetName()+" | ", l)
			})

			printing.Lock()
			defer printing.Unlock()
			if err != nil && ctx.Err() == nil {
				r.c.Term.Say("%s: %v", client.KeyOf(pod.GetKey()), client.AsError(err))
				failed++
			}
			if client.Is(err, api.NotFound) {
				notRun++
			}
		})
	}
	running.Wait()

	if failed == len(pods) {
		err = cmp.Or(err, fmt.Errorf("no output of %s could be read", client.KeyOf(key)))
		return cmp.Or(r.c.Keys.Mistyped(ctx, key), err)
	}
	if failed > notRun {
		return fmt.Errorf("the output of %d of the %d pods of %s is incomplete", failed-notRun, len(pods), client.KeyOf(key))
	}
	return ctx.Err()
}

// olderMachines names the machines in the values of a header, as the subject of a sentence. Some releases name none.
func olderMachines(values []string) string {
	switch {
	case len(values) == 0:
		return "the peer"
	case !strings.HasPrefix(values[0], "machine/"):
		return "a machine"
	case len(values) == 1:
		return values[0]
	}
	return "each of " + strings.Join(slices.Sorted(slices.Values(values)), ", ")
}

// errOldLogs means that a merged stream or a search was refused before its first line.
var errOldLogs = errors.New("the peer runs an older release, which can't merge or search logs; run `peer upgrade`, " +
	"or name a pod, a deployment or a job, without --label and --grep")
