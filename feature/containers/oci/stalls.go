package oci

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/containerd/cgroups/v3"

	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/internal/syncs"
)

// The kernel kills a process only once it can free no more memory. Before that, it evicts the programs of all pods and reads them
// again, which can stall them for minutes.
const (
	// stallTime is how long the pods may stall before a container is killed, and stallSample the interval of the readings.
	stallTime, stallSample = 10 * time.Second, 2 * time.Second
	// minStallShare is the share of time that a stalled cgroup waits at least. Healthy pods stay near 0, also while they fill the cache.
	minStallShare = 0.25
	// maxShortRoom and maxShortAvailable are the shares of the pods' limit and of the machine's memory below which the pods are short of
	// memory. With more room for the cache, a stall comes from data that doesn't fit, such as a large table, and the work still advances.
	maxShortRoom, maxShortAvailable = 0.2, 0.1
	// maxThrashingCache is the largest share of the pods' memory that the cache has while they thrash.
	maxThrashingCache = 0.05
	// maxThrashingBytes limits that on a large machine, where the same share has room for all programs.
	maxThrashingBytes = 64 << 20
	// stallCallTime limits each call of containerd, which may be starved too.
	stallCallTime = 30 * time.Second
)

// EndStalls kills a container whenever the machine's pods have stalled for lack of memory for some time, until the context ends.
// It takes the one that is furthest above its reservation, and never one within it. [Runtime.Watch] reports the exit.
func (r *Runtime) EndStalls(ctx context.Context) error {
	var watch stallWatch
	var before *memoryUse // that of the pods when the stall began
	pods := "/" + r.cfg.Namespace
	for syncs.Tick(ctx, stallSample) {
		forMemory, _ := kernel.ReadStall(pods, kernel.Memory) // zero until the first pod starts
		forDisk, _ := kernel.ReadStall(pods, kernel.Disk)

		switch lasted := watch.add(forMemory.Total+forDisk.Total, time.Now()); {
		case lasted == 0:
			before = nil
		case before == nil:
			before = new(readMemoryUse(pods))
		case lasted >= stallTime-stallSample/2: // a reading may come a little early
			if err := r.endStall(r.in(ctx), *before, readMemoryUse(pods)); err != nil && ctx.Err() == nil {
				r.cfg.Logger.Warn("can't end a stall of the pods for lack of memory", "error", err)
			}
			watch = stallWatch{}
		}
	}
	return nil
}

// stallWatch follows the total time for which a cgroup has stalled.
type stallWatch struct {
	total time.Duration // at the last reading
	read  time.Time     // when that was; zero before the first
	calm  time.Time     // the end of the last interval without a stall
}

// add adds a reading, and returns for how long each interval has had a stall.
func (w *stallWatch) add(total time.Duration, now time.Time) time.Duration {
	if w.read.IsZero() || (total-w.total).Seconds() < minStallShare*now.Sub(w.read).Seconds() {
		w.calm = now
	}
	w.total, w.read = total, now
	return now.Sub(w.calm)
}

// memoryUse is the memory of a cgroup, in bytes.
type memoryUse struct {
	resident int64 // all that counts against its limit, with the kernel's tables and sockets
	cache    int64 // the part that holds files and their names, which the kernel can drop
	swapped  int64 // beside that
	reread   int64 // the evicted cache that it has read again since its start

	stalls, diskStalls float64 // see [kernel.Stall].Recent
}

func (u memoryUse) held() int64 { return u.resident - u.cache }

// thrashesSince reports whether a cgroup has next to no cache, and has read all of it again since an earlier reading. Its waits for
// the disk are then waits for memory. A kernel with the multi-generational LRU, such as Debian 13's, does not count them as such.
func (u memoryUse) thrashesSince(before memoryUse) bool {
	return float64(u.cache) < min(maxThrashingCache*float64(u.resident), maxThrashingBytes) && u.reread-before.reread > u.cache
}

// readMemoryUse returns zeros for a cgroup that is gone.
func readMemoryUse(cgroup string) (u memoryUse) {
	unified := cgroups.Mode() == cgroups.Unified
	path := func(file string) string { return controlPath(cgroupRoot, cgroup, file, unified) }
	stat, _ := readKernelFile(path("memory.stat"))
	refaults := "workingset_refault_file"
	if unified {
		u.resident, _ = number(path("memory.current"))
		u.swapped, _ = number(path("memory.swap.current"))
		u.cache = int64(sumCounters(stat, "active_file", "inactive_file", "slab_reclaimable"))
	} else {
		refaults = "total_" + refaults
		u.resident, _ = number(path("memory.usage_in_bytes"))
		u.swapped = int64(sumCounters(stat, "total_swap"))
		u.cache = int64(sumCounters(stat, "total_active_file", "total_inactive_file"))
	}

	u.reread = int64(sumCounters(stat, refaults)) * int64(os.Getpagesize())
	forMemory, _ := kernel.ReadStall(cgroup, kernel.Memory)
	forDisk, _ := kernel.ReadStall(cgroup, kernel.Disk)
	u.stalls, u.diskStalls = forMemory.Recent, forDisk.Recent
	return u
}

// memoryUser is a running container.
type memoryUser struct {
	record
	memoryUse
}

func (u memoryUser) excess() int64 { return u.held() + u.swapped - u.Given.reservation().Memory }

// suffers reports whether the container stalls for another reason than its own limit. No other container is to blame for that one.
func (u memoryUser) suffers(thrashing bool) bool {
	stalls := u.stalls
	if thrashing {
		stalls += u.diskStalls
	}
	atLimit := u.Given.Memory > 0 && u.resident >= u.Given.Memory/10*9
	return stalls >= minStallShare && !atLimit
}

// stallVictim returns the container to kill while the pods stall. ok is false if a kill would not help, or not be fair.
func stallVictim(users []memoryUser, thrashing bool) (victim memoryUser, ok bool) {
	anySuffers := false
	for _, u := range users {
		anySuffers = anySuffers || u.suffers(thrashing)
		if u.excess() > victim.excess() {
			victim = u
		}
	}
	return victim, anySuffers && victim.excess() > 0
}

// spareMemory is the memory that is left for the pods' files.
type spareMemory struct {
	room      float64 // as a share of the pods' limit
	available float64 // as a share of the machine's memory, which other programs take too
}

func (r *Runtime) spareMemory(pods memoryUse) spareMemory {
	spare := spareMemory{room: 1, available: kernel.AvailableMemoryShare()}
	if r.cfg.Memory > 0 {
		spare.room -= float64(pods.held()) / float64(r.cfg.Memory)
	}
	return spare
}

func (s spareMemory) isShort() bool { return s.room <= maxShortRoom || s.available < maxShortAvailable }

// isExhausted reports whether the pods can't have more cache than while they thrash.
func (s spareMemory) isExhausted() bool { return min(s.room, s.available) <= maxThrashingCache }

// memoryUsers returns the containers that have processes. It asks no shim, since the shim of the very culprit may be slow.
func (r *Runtime) memoryUsers(ctx context.Context) (users []memoryUser, err error) {
	ctx, cancel := context.WithTimeout(ctx, stallCallTime)
	defer cancel()
	list, err := r.client.ContainerService().List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}

	for _, container := range list {
		rec, ok := parseRecord(container.ID, container.Labels)
		if cgroup := rec.cgroup(r.cfg.Namespace); ok && len(processes(cgroup)) > 0 {
			users = append(users, memoryUser{rec, readMemoryUse(cgroup)})
		}
	}
	return users, nil
}

// endStall takes the memory of all pods at the beginning of a stall, and now.
func (r *Runtime) endStall(ctx context.Context, before, pods memoryUse) error {
	spare := r.spareMemory(pods)
	if !spare.isShort() {
		return nil
	}
	users, err := r.memoryUsers(ctx)
	if err != nil {
		return err
	}
	// With memory to spare, it is a container at its own limit that reads its cache again.
	thrashing := pods.thrashesSince(before) && spare.isExhausted()
	victim, ok := stallVictim(users, thrashing)
	if !ok {
		return nil
	}

	r.cfg.Logger.Warn("the pods stall for lack of memory; killing the container that is furthest above its reservation",
		"pod", victim.PodNamespace+"/"+victim.PodName, "container", victim.Container, "bytes", victim.excess())
	ctx, cancel := context.WithTimeout(ctx, stallCallTime)
	defer cancel()
	noted := r.setLabels(ctx, victim.ID, map[string]string{labelStalled: now().Format(time.RFC3339Nano)}) // a full disk may refuse it
	cgroup := victim.cgroup(r.cfg.Namespace)
	killCgroup(cgroup, processes(cgroup))
	return noted
}

// isStallKill reports whether an exit is the result of [Runtime.EndStalls]. That takes no lock, so its label may be newer than any
// record. The label outlasts a container's sleep.
func (r *Runtime) isStallKill(ctx context.Context, id string, exit *exitLabel) bool {
	const killTime = 5 * time.Minute
	if exit.Code != 128+uint32(syscall.SIGKILL) {
		return false
	}
	container, _ := r.client.ContainerService().Get(ctx, id) // without an answer, the exit has no known reason
	killed, err := time.Parse(time.RFC3339Nano, container.Labels[labelStalled])
	return err == nil && exit.At.Sub(killed).Abs() < killTime
}
