package facts

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

// limits returns the check that reads the cheap parts of each container's snapshot.
func (k *Containers) limits(network *Network) observe.Check {
	var histories map[oci.Running]*counterHistory
	var locks awaitedLocks
	return observe.NewCheck("the limits of containers", 30*time.Second, func(ctx context.Context) (found []finding.Finding, err error) {
		running, err := k.running(ctx)
		if err != nil || len(running) == 0 {
			return nil, err
		}

		locks = k.readLocks(ctx, running, locks)
		before := histories
		histories = map[oci.Running]*counterHistory{}
		for _, c := range running {
			counters, err := c.process.Counters()
			if err != nil {
				continue // it has ended
			}

			now, h := time.Now(), before[c.process]
			if h == nil {
				h = newCounterHistory(counters, c.Age, now)
			}
			histories[c.process] = h

			c.Kernel, c.Lock = h.update(counters, now), locks[c.Ref].Lock
			if !c.sandboxed {
				c.readProcesses()
			}
			if c.ownsNetwork {
				tcp := c.process.TCPCounters()
				h.tcp.excuseFreeze(tcp, c.process.Freezes())
				c.Network = h.tcp.update(tcp, now, func() []container.Unanswered { return network.silentServers(c) })
			}
			c.Network.Vacant, c.Network.VacantIn = k.vacantAddress(c.setup)
			found = append(found, container.SnapshotRules.Judge(c.Snapshot)...)
		}
		return found, nil
	})
}

// readProcesses adds the facts that a sandbox would hide.
func (c *runningContainer) readProcesses() {
	if p, err := c.process.Program(); err == nil && p.Stopped {
		c.Kernel.StoppedPID = p.PID
	}
	d := c.process.Descriptors()
	c.Kernel.OpenFiles = container.Capacity{Total: d.Limit, Free: d.Limit - d.Open}

	const sharedMemory = "/dev/shm"
	mounts := slices.Clip(c.setup.Mounts)
	if _, replaced := c.setup.MountOf(sharedMemory); !replaced {
		mounts = append(mounts, pod.Mount{Path: sharedMemory, Type: pod.MountTmpfs})
	}
	for _, m := range mounts {
		if m.Type != pod.MountTmpfs || c.setup.IsBelowShare(m.Path) {
			continue
		}
		s := c.process.Tmpfs(m.Path)
		c.Kernel.Tmpfs = append(c.Kernel.Tmpfs, container.Tmpfs{
			Field: m.Field, Path: m.Path,
			Bytes:  container.Capacity{Total: int64(s.Bytes), Free: int64(s.FreeBytes)},
			Inodes: container.Capacity{Total: int64(s.Inodes), Free: int64(s.FreeInodes)},
		})
	}
}
