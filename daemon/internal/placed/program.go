package placed

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"

	"starling.dev/starling/internal/spec/fork"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// AcceptProgram refuses a release without synchronous volumes while the cluster has one. That would write to an image without DRBD,
// and its voter would forget the disks. It also refuses a release without forks while there is one, which would lose its fence.
func (v *Volumes) AcceptProgram(ctx context.Context, program string) error {
	var all []volume.State
	var forked string
	err := v.Core.Query(ctx, func(c *peer.Core) {
		forked = anyFork(c)
		for _, o := range c.Cluster(nil).Objects("Volume") {
			if !o.Deleted {
				all = append(all, volume.Of(o))
			}
		}
	})
	if err != nil {
		return err
	}
	return cmp.Or(checkProgram(ctx, program, all), checkForks(ctx, program, forked))
}

func checkProgram(ctx context.Context, program string, all []volume.State) error {
	i := slices.IndexFunc(all, func(s volume.State) bool { return s.Sync || s.Claim.Sync })
	if i < 0 {
		return nil
	}
	if err := exec.CommandContext(ctx, program, "load-drbd", "--help").Run(); err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("that release has no synchronous volumes; first turn sync off for %s, and wait for it", all[i].Key))
	}
	return nil
}

// anyFork returns the name of a fork, or "". A deleted one counts while this machine has a pod of it.
func anyFork(c *peer.Core) string {
	for _, o := range c.Objects(fork.Key("").Kind) {
		if fork.Is(c.Cluster(nil), o.Key.Name) {
			return o.Key.Name
		}
	}
	for _, key := range c.Placed() {
		if o, ok := c.Cluster(nil).Object(key); ok && o.Fields.Has(fork.WorkloadMark) {
			return key.Namespace
		}
	}
	return ""
}

func checkForks(ctx context.Context, program, name string) error {
	if name == "" || exec.CommandContext(ctx, program, "fork", "--help").Run() == nil {
		return nil
	}
	return cmp.Or(ctx.Err(), fmt.Errorf("that release has no forks, and would drop the fence of %s; "+
		"first run `peer delete project/%[1]s --with-data`, and wait until its pods are gone", name))
}
