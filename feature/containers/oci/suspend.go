package oci

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/errdefs"
	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// resumeTime limits the start of a suspended container.
const resumeTime = time.Minute

// suspendedLabel holds the data with which a suspended container starts again.
type suspendedLabel struct {
	// Logger is the argument of its logger.
	Logger string `json:"logger"`
	// NetNS is the path of the pod's network namespace, and Instance the result of namespaceInstance.
	NetNS    string `json:"netns"`
	Instance string `json:"instance"`
}

// stale reports whether the pod's network namespace was lost since, as it is at a reboot.
func (l suspendedLabel) stale() bool { return namespaceInstance(l.NetNS) != l.Instance }

// namespaceInstance tells the namespace at a path from earlier ones, which may have had the same inode. It is "" if there is none.
func namespaceInstance(path string) string {
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil {
		return ""
	}
	return fmt.Sprint(st.Ino, st.Ctim.Nano())
}

// Suspender ends the processes of containers and starts them again, without new generations. The containers keep their files,
// their status and their restart counts, and no exit is reported. [Containers.Ensure] leaves a suspended pod alone, unless one of
// its containers has to start.
type Suspender struct{ r *Runtime }

// NewSuspender returns the Suspender of a runtime's containers.
func NewSuspender(r *Runtime) Suspender { return Suspender{r} }

// Suspend stops the running containers of a pod with their signal and grace, sidecars last. netns is the path of the pod's
// network namespace. The pod stays in its services.
func (s Suspender) Suspend(ctx context.Context, podID, netns string) error {
	return s.locked(ctx, podID, func(ctx context.Context, have []record) error {
		for _, sidecars := range []bool{false, true} {
			err := concurrently(have, func(rec *record) error {
				if rec.Phase != phaseRunning || rec.Stopping || rec.Stop.Last != sidecars {
					return nil
				}
				return s.suspend(ctx, rec, netns)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Resume starts the suspended sidecars of a pod, or its other suspended containers. If one can't start, the next
// [Containers.Ensure] replaces it. The others don't start while a sidecar awaits its replacement.
func (s Suspender) Resume(ctx context.Context, podID string, sidecars bool) error {
	return s.locked(ctx, podID, func(ctx context.Context, have []record) error {
		if name := missingSidecar(have); !sidecars && name != "" && slices.ContainsFunc(have, record.resumable) {
			return fmt.Errorf("sidecar %s has to start first", name)
		}

		return concurrently(have, func(rec *record) error {
			if !rec.resumable() || rec.Stop.Last != sidecars {
				return nil
			}
			return s.resume(ctx, rec)
		})
	})
}

// missingSidecar returns a sidecar that was given up and has no running successor, or "".
func missingSidecar(have []record) string {
	for _, rec := range have {
		runs := func(other record) bool { return other.Container == rec.Container && other.Phase == phaseRunning }
		if rec.Stop.Last && rec.Stopping && !slices.ContainsFunc(have, runs) {
			return rec.Container
		}
	}
	return ""
}

// Suspended reports whether a pod has suspended containers, and whether it has no running ones beside them.
func (s Suspender) Suspended(ctx context.Context, podID string) (some, all bool, err error) {
	err = s.locked(ctx, podID, func(_ context.Context, have []record) error {
		some = slices.ContainsFunc(have, record.resumable)
		all = some && !slices.ContainsFunc(have, func(rec record) bool { return rec.Phase == phaseRunning })
		return nil
	})
	return some, all, err
}

// Forget makes the next [Containers.Ensure] report the current PIDs of a pod's resumed containers instead of their first, as a
// release without suspension does. It reports whether there were any.
func (s Suspender) Forget(ctx context.Context, podID string) (changed bool, err error) {
	err = s.locked(ctx, podID, func(ctx context.Context, have []record) error {
		for _, rec := range have {
			if rec.FirstPID == 0 || rec.Suspended != nil {
				continue
			}

			changed = true
			if err := s.r.setLabels(ctx, rec.ID, map[string]string{labelFirstPID: ""}); err != nil {
				return err
			}
		}
		return nil
	})
	return changed, err
}

func (r record) resumable() bool { return r.Suspended != nil && !r.Stopping && !r.Suspended.stale() }

// locked calls do with the lock and the records of a pod.
func (s Suspender) locked(ctx context.Context, podID string, do func(context.Context, []record) error) error {
	ctx = s.r.in(ctx)
	unlock, err := s.r.pods.Lock(ctx, podID)
	if err != nil {
		return err
	}
	defer unlock()

	have, err := s.r.podRecords(ctx, podID)
	if err == nil {
		err = do(ctx, have)
	}
	return s.r.explain(err)
}

func concurrently(list []record, do func(*record) error) error {
	errs := make([]error, len(list))
	var group sync.WaitGroup
	for i := range list {
		group.Go(func() { errs[i] = do(&list[i]) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// suspend labels a container before it stops it, so that no peer takes the exit for the container's own.
func (s Suspender) suspend(ctx context.Context, rec *record, netns string) error {
	process, err := awaitProcess(ctx, s.r, *rec)
	if err != nil {
		return err
	}
	output, err := url.Parse(process.Stdout)
	if err != nil {
		return fmt.Errorf("find the logger of container %s: %w", rec.ID, err)
	}
	if err := s.r.shims.leave(ctx, *rec); err != nil {
		return fmt.Errorf("give container %s its own shim: %w", rec.ID, err)
	}

	label, _ := json.Marshal(suspendedLabel{output.Query().Get("logger"), netns, namespaceInstance(netns)}) // strings marshal
	labels := map[string]string{labelSuspended: string(label), labelFirstPID: strconv.Itoa(int(statusOf(*rec).PID))}
	if err := s.r.setLabels(ctx, rec.ID, labels); err != nil {
		return err
	}

	s.r.resumed.Store(rec.ID, resumption{})
	return s.dropTask(ctx, *rec)
}

// dropTask ends and deletes the task of a suspended container, if it has one.
func (s Suspender) dropTask(ctx context.Context, rec record) error {
	if rec.Phase == phaseNone {
		return endProcesses(ctx, s.r.cfg, rec)
	}

	if rec.Phase != phaseStopped {
		task, err := s.r.task(ctx, rec.ID)
		if err == nil {
			err = endTask(ctx, s.r, task, &rec)
		}
		if err != nil && !errdefs.IsNotFound(err) {
			return fmt.Errorf("stop container %s: %w", rec.ID, err)
		}
	}
	return s.r.deleteTask(ctx, rec)
}

// resume starts a suspended container. It still has a task if a peer ended while it suspended or resumed it.
func (s Suspender) resume(ctx context.Context, rec *record) error {
	if err := s.dropTask(ctx, *rec); err != nil {
		return err
	}

	// A start that is cancelled halfway can leave a shim behind.
	hooking := ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resumeTime)
	defer cancel()
	began := now()
	container, err := s.r.client.LoadContainer(ctx, rec.ID)
	if err != nil {
		return startFailure(*rec, err)
	}
	if err := checkMountsAt(ctx, s.r.cfg, container, "/"); err != nil {
		return err
	}

	pins, err := pinAgain(ctx, container)
	defer unpin(s.r.cfg, pins)

	var task containerd.Task
	if err == nil {
		task, err = container.NewTask(ctx, logTo(s.r.cfg, map[string]string{"logger": rec.Suspended.Logger}))
	}
	if err == nil {
		err = task.Start(ctx)
	}
	if err == nil && len(rec.PostStart) > 0 {
		err = runPostStart(hooking, s.r, task, *rec)
		if hooking.Err() != nil {
			return hooking.Err() // it is still suspended, so the next attempt begins again
		}
		if errors.Is(err, errEndedInHook) {
			err = nil // the exit is reported as usual
		}
		ctx = hooking // the hooks may have outlasted resumeTime
	}
	if err != nil {
		return errors.Join(startFailure(*rec, err), s.r.setLabels(ctx, rec.ID, map[string]string{labelStopping: "true"}))
	}

	rec.Suspended, rec.Shim, rec.Phase, rec.PID = nil, "", phaseRunning, task.Pid()
	s.r.resumed.Store(rec.ID, resumption{pid: rec.PID, at: began})
	return s.r.setLabels(ctx, rec.ID, map[string]string{labelSuspended: "", labelShim: ""})
}

// resumeKept resumes the suspended generations of specs that stay, because a container that is about to start may need them.
func (s Suspender) resumeKept(ctx context.Context, pod host.PodSandbox, specs []host.ContainerSpec, have map[string][]record) error {
	for _, spec := range specs {
		generations := have[spec.Name]
		keep := decide(specHash(pod, spec), policyOf(spec), generations).keep
		if keep == nil || !keep.resumable() {
			continue
		}

		kept := slices.IndexFunc(generations, func(rec record) bool { return rec.ID == keep.ID })
		if err := s.resume(ctx, &generations[kept]); err != nil {
			return err
		}
	}
	return nil
}

// resumption is the current process of a container that has been suspended at least once.
type resumption struct {
	pid uint32    // 0 while it is suspended
	at  time.Time // when it was resumed; if an earlier peer did that, when this one found it
}

// Current returns the container with the PID that it has now, which differs from that in its status once it has been resumed.
// resumed is a time after which all its output is that of this process, or zero if it was never suspended.
// ok is false while the container is suspended.
func (c Running) Current(r *Runtime) (current Running, resumed time.Time, ok bool) {
	value, known := r.resumed.Load(c.ID)
	if !known {
		return c, time.Time{}, true
	}

	last := value.(resumption)
	c.PID = int(last.pid)
	return c, last.at, last.pid != 0
}
