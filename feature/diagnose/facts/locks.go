package facts

import (
	"context"

	"starling.dev/starling/feature/diagnose/facts/files"
	"starling.dev/starling/feature/diagnose/rules/container"
)

// awaitedLock is a container's wait for a file lock, with its description.
type awaitedLock struct {
	wait files.LockWait
	container.Lock
}

type awaitedLocks map[container.Ref]awaitedLock

// readLocks returns the file lock that each container is waiting for, unless its own pod has taken that. Finding a holder may read all
// processes, so it reuses the result of the last look for a wait that goes on.
func (k *Containers) readLocks(ctx context.Context, running []runningContainer, last awaitedLocks) awaitedLocks {
	const most = 16
	waits := files.LockWaits()
	if len(waits) == 0 {
		return nil
	}

	byCgroup := map[string]runningContainer{}
	for _, c := range running {
		if !c.sandboxed {
			byCgroup[files.CgroupOf(c.process.PID)] = c
		}
	}
	delete(byCgroup, "")

	locks := awaitedLocks{}
	for _, w := range waits {
		c, ok := byCgroup[files.CgroupOf(w.Waiter)]
		_, listed := locks[c.Ref]
		if !ok || listed || len(locks) == most || byCgroup[files.CgroupOf(w.Taker)].Pod == c.Pod {
			continue
		}

		lock := last[c.Ref]
		if lock.wait != w {
			path := k.maskOf(ctx, c.Pod, c.process.PodID, c.confidential).Line(w.Path())
			lock = awaitedLock{w, container.Lock{Path: path, PID: w.Holder()}}
		}
		lock.Holder = byCgroup[files.CgroupOf(lock.PID)].Ref
		locks[c.Ref] = lock
	}
	return locks
}
