package oci

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/cgroups/v3"

	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/machine/stall"
)

// The kernel kills a process only once it can free no more memory. Before that, it evicts the programs of all pods and reads them
// again, which can stall them for minutes.
const (
	// stallTime is how long the pods may stall before a container is killed, and stallSample the interval of the readings.
	stallTime, stallSample = 10 * time.Second, 2 * time.Second
	// stalled is the share of time from which on a cgroup counts as stalled. Healthy pods stay near 0, also while they fill the cache.
	stalled = 0.25
	// roomyCache is the share of the pods' memory from which on the cache could hold their programs. With that much, a stall comes
	// from data that doesn't fit, such as a large table, and the work still advances.
	roomyCache = 0.2
)

// EndStalls kills a container whenever the machine's pods have stalled for lack of memory for some time, until the context ends.
// It takes the one that is furthest above its reservation, and never one within it. [Runtime.Watch] reports the exit.
func (r *Runtime) EndStalls(ctx context.Context) error {
	var watch stallWatch
	for wake.Tick(ctx, stallSample) {
		pods, _ := stall.Read("/"+r.cfg.Namespace, stall.Memory) // zero until the first pod starts
		if !watch.lasts(pods.Total, time.Now()) {
			continue
		}

		killed, err := r.endStall(r.in(ctx))
		if err != nil && ctx.Err() == nil {
			r.cfg.Logger.Warn("can't end a stall of the pods for lack of memory", "error", err)
		}
		if killed || err != nil {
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

// lasts adds a reading, and reports whether each interval of the last stallTime had a stall.
func (w *stallWatch) lasts(total time.Duration, now time.Time) bool {
	if w.read.IsZero() || (total-w.total).Seconds() < stalled*now.Sub(w.read).Seconds() {
		w.calm = now
	}
	w.total, w.read = total, now
	return now.Sub(w.calm) >= stallTime-stallSample/2 // a reading may come a little early
}

// memoryUse is the memory of a cgroup, in bytes.
type memoryUse struct {
	held   int64   // no file on a disk backs it, so the kernel can't drop it
	cache  int64   // of files
	stalls float64 // see [stall.Reading].Recent
}

// readMemoryUse returns zeros for a cgroup that is gone.
func readMemoryUse(cgroup string) memoryUse {
	unified := cgroups.Mode() == cgroups.Unified
	held, cache := []string{"anon", "shmem"}, []string{"active_file", "inactive_file"}
	if !unified {
		held, cache = []string{"total_rss", "total_shmem"}, []string{"total_active_file", "total_inactive_file"}
	}

	stat, _ := readKernelFile(controlPath(cgroupRoot, cgroup, "memory.stat", unified))
	stalls, _ := stall.Read(cgroup, stall.Memory)
	return memoryUse{held: int64(sumCounters(stat, held...)), cache: int64(sumCounters(stat, cache...)), stalls: stalls.Recent}
}

// memoryUser is a running container.
type memoryUser struct {
	record
	memoryUse
}

func (u memoryUser) excess() int64 { return u.held - u.Given.reservation().Memory }

// suffers reports whether the container stalls for another reason than its own limit. No other container is to blame for that one.
func (u memoryUser) suffers() bool {
	atLimit := u.Given.Memory > 0 && u.held+u.cache >= u.Given.Memory/10*9
	return u.stalls >= stalled && !atLimit
}

// stallVictim returns the container to kill while the pods stall. ok is false if a kill would not help, or not be fair.
func stallVictim(pods memoryUse, users []memoryUser) (victim memoryUser, ok bool) {
	if float64(pods.cache) >= roomyCache*float64(pods.held+pods.cache) {
		return victim, false
	}

	anySuffers := false
	for _, u := range users {
		anySuffers = anySuffers || u.suffers()
		if u.excess() > victim.excess() {
			victim = u
		}
	}
	return victim, anySuffers && victim.excess() > 0
}

func (r *Runtime) endStall(ctx context.Context) (killed bool, err error) {
	all, err := r.allRecords(ctx)
	if err != nil {
		return false, err
	}
	var users []memoryUser
	for _, rec := range all {
		if rec.Phase == phaseRunning {
			users = append(users, memoryUser{rec, readMemoryUse(rec.cgroup(r.cfg.Namespace))})
		}
	}

	victim, ok := stallVictim(readMemoryUse("/"+r.cfg.Namespace), users)
	if !ok {
		return false, nil
	}
	r.cfg.Logger.Warn("the pods stall for lack of memory; killing the container that is furthest above its reservation",
		"pod", victim.PodNamespace+"/"+victim.PodName, "container", victim.Container, "bytes", victim.held)
	if err := r.killFor(ctx, victim.record, exitLabel{OOM: true, Stalled: true}); err != nil {
		return false, fmt.Errorf("kill container %s: %w", victim.ID, err)
	}
	return true, nil
}
