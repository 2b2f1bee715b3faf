package changes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/admit"
)

const (
	// eraseWithin bounds the wait for the machines that erase the data of volumes. Their pods have to stop first.
	eraseWithin = 30 * time.Second
	erasePause  = 250 * time.Millisecond
)

// eraseVolumes has the machines remove the data of the volumes that a change set has erased. It returns a warning for each volume of
// which some may be left. A machine that has failed tries again by itself.
func (w Writer) eraseVolumes(ctx context.Context, outcomes []*apiv1.Outcome) (warnings []string) {
	var erased []api.Key
	for _, o := range outcomes {
		if key := rpc.KeyOf(o.GetKey()); o.GetResult() == "erased" && !admit.Sealed(key) {
			erased = append(erased, key)
		}
	}
	if len(erased) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, eraseWithin)
	defer cancel()
	behind := w.eraseRound(ctx, erased)
	for len(behind.holders) > 0 && syncs.After(ctx, erasePause) {
		if next := w.eraseRound(ctx, erased); ctx.Err() == nil {
			behind = next
		}
	}

	for _, key := range erased {
		machines := slices.Concat(behind.holders[key], behind.silent)
		slices.Sort(machines)
		if len(machines) > 0 {
			const format = "%s: not yet erased on %s; `peer volume ls` lists the data that is left"
			warnings = append(warnings, fmt.Sprintf(format, key, strings.Join(slices.Compact(machines), ", ")))
		}
	}
	return warnings
}

// unerased names the machines that may still have data of erased volumes.
type unerased struct {
	// holders have failed to remove some, as they do while a pod uses it.
	holders map[api.Key][]string
	// silent are the machines that have not reported their data.
	silent []string
}

// eraseRound asks each machine once to remove its data of some volumes.
func (w Writer) eraseRound(ctx context.Context, keys []api.Key) unerased {
	all, err := w.Volumes(ctx, &apiv1.VolumesRequest{})
	if err != nil {
		return unerased{silent: []string{"all machines"}}
	}

	left := unerased{holders: map[api.Key][]string{}, silent: all.GetView().GetUnreachable()}
	for _, d := range all.GetData() {
		key := rpc.KeyOf(d.GetKey())
		if !slices.Contains(keys, key) {
			continue
		}
		req := &apiv1.DiscardDataRequest{Key: d.GetKey(), Machine: d.GetMachine(), Name: d.GetName(), Now: true}
		if _, err := w.Snapshots.DiscardOn(ctx, req); err != nil {
			left.holders[key] = append(left.holders[key], d.GetMachine())
		}
	}
	return left
}
