package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/daemon/home"
	"starling.dev/starling/daemon/machine"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Run runs all tasks until the context ends, a task fails, or the machine is removed from the cluster. A
// removal also ends the machine's pods.
func (d *Daemon) Run(ctx context.Context) error {
	defer watchDevices(ctx, d.syncStore)()

	// Most tasks outlast the context by the announcement of the stop and by a shutdown, which need the core and the connections.
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	group, running := errgroup.WithContext(lasting)
	supervising, endSupervision := context.WithCancel(running)
	defer endSupervision()
	startTasks(running, group, slices.Concat(d.coreTasks(), d.podTasks(), d.networkTasks(), d.apiTasks()))
	supervisors := startTasks(supervising, group, d.containerTasks())

	podsLimit := sync.OnceValue(d.cfg.shutdownLimit)
	defer context.AfterFunc(ctx, func() {
		defer end()
		d.lengthenLeases(running)
		d.api.AnnounceStop(lasting, podsLimit() > 0)
		if podsLimit() == 0 {
			return
		}

		// First, since a wait after the stop of the pods would delay their replacement.
		began := time.Now()
		leaving, cancel := context.WithTimeout(running, podsLimit()/10)
		defer cancel()
		d.follower.LeaveBalancers(leaving)

		endSupervision()
		supervisors.Wait()
		machine.Shutdown{
			Core: d.core, Report: d.facts.Shutdown.Store, Retain: d.follower.Retain, StopPods: d.stopPods,
			AwaitRequests: d.follower.Requests.AwaitAllHere, Log: d.cfg.Logger,
		}.Run(running, podsLimit()-time.Since(began))
	})()

	err := group.Wait()
	if why, removed := home.Removal(err); removed {
		err = home.Retired(why, d.retire(ctx))
	}
	err = errors.Join(err, d.data.Close())
	return errors.Join(err, d.follower.Close(), d.network.Close(), d.home.Store.Close(), d.finishShutdown(ctx, podsLimit()), d.runtime.Close())
}

// lengthenPatience bounds the wait for longer leases. Without a majority there are none to get.
const lengthenPatience = 2 * time.Second

// lengthenLeases gives short leases their full length before this peer ends, so that their pods go on until the next one renews them.
func (d *Daemon) lengthenLeases(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lengthenPatience)
	defer cancel()
	d.core.Post(ctx, engine.Restarting{})
	for {
		hasShort := false
		err := d.core.Query(ctx, func(c *peer.Core) { hasShort = c.HasShortLeases() })
		if err != nil || !hasShort || !syncs.After(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// startTasks runs tasks in a group until a context ends. The result waits for these tasks alone.
func startTasks(ctx context.Context, group *errgroup.Group, tasks []Task) *sync.WaitGroup {
	var started sync.WaitGroup
	for _, t := range tasks {
		started.Add(1)
		group.Go(func() error {
			defer started.Done()
			if err := t.Run(ctx); err != nil && ctx.Err() == nil {
				return fmt.Errorf("%s: %w", t, err)
			}
			return nil
		})
	}
	return &started
}

// stopPods stops the pods of a machine that is going down. systemd would send them SIGTERM, after the network has gone.
func (d *Daemon) stopPods(ctx context.Context, plan oci.ShutdownPlan) error {
	defer d.shares.UnblockAll(shares.None)()
	if err := plan.Run(ctx, d.runtime); err != nil {
		return err
	}
	if err := d.volumes.Sweep(func(string) bool { return false }); err != nil {
		d.cfg.Logger.Warn("synchronous volumes fail over only once this machine is off", "error", err)
	}
	return nil
}

// finishShutdown stops the pods that a failure has left running, and unmounts their shares, if the machine is going down.
func (d *Daemon) finishShutdown(ctx context.Context, limit time.Duration) error {
	if limit == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	defer d.shares.UnblockAll(shares.None)()
	return errors.Join(d.runtime.Shutdown(ctx), d.syncStore.Shutdown(ctx), d.shares.Purge()) // systemd would wait for a server that is down
}
