package oci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"

	"starling.dev/starling/kinds/host"
)

// Containers runs the containers of pods.
type Containers struct{ *Runtime }

var _ host.Containers = (*Containers)(nil)

// namePattern matches names that are safe as a part of a path and of a containerd
// identifier.
var namePattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?$`)

// Ensure implements host.Containers. It handles containers of one role concurrently, and one that
// fails does not delay the others. It returns the statuses of those that succeeded.
func (c *Containers) Ensure(ctx context.Context, pod host.PodSandbox, specs []host.ContainerSpec) ([]host.ContainerStatus, error) {
	if err := checkNames(pod, specs); err != nil {
		return nil, err
	}
	ctx = c.in(ctx)
	unlock, err := c.pods.Lock(ctx, pod.ID)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := c.writePodFiles(pod); err != nil {
		return nil, err
	}
	specs, err = withAPISocket(c.cfg.APISockets, pod, specs)
	if err != nil {
		return nil, err
	}
	have, err := c.podRecords(ctx, pod.ID)
	if err != nil {
		return nil, c.explain(err)
	}
	unlisted, listed := split(have, specs)
	var retired error
	var group sync.WaitGroup
	group.Go(func() { retired = c.retire(ctx, unlisted) })
	statuses, err := c.ensureInOrder(ctx, pod, specs, listed)
	if err := weightsOfSpecs(specs).apply(podCgroup(c.cfg.Namespace, pod.ID)); err != nil {
		c.cfg.Logger.Warn("a pod may not get its share of a busy processor", "pod", pod.Name, "error", err)
	}
	group.Wait()
	return statuses, c.explain(errors.Join(err, retired))
}

func checkNames(pod host.PodSandbox, specs []host.ContainerSpec) error {
	if !namePattern.MatchString(pod.ID) {
		return fmt.Errorf("%q is not a pod ID", pod.ID)
	}
	for _, spec := range specs {
		if !namePattern.MatchString(spec.Name) {
			return fmt.Errorf("container name %q of pod %s: use letters, digits and hyphens", spec.Name, pod.Name)
		}
	}
	return nil
}

// split groups the generations of the listed containers by name, and returns the others
// separately.
func split(have []record, specs []host.ContainerSpec) (unlisted []record, listed map[string][]record) {
	listed = map[string][]record{}
	for _, r := range have {
		if slices.ContainsFunc(specs, func(s host.ContainerSpec) bool { return s.Name == r.Container }) {
			listed[r.Container] = append(listed[r.Container], r)
		} else {
			unlisted = append(unlisted, r)
		}
	}
	return unlisted, listed
}

func compact(statuses []*host.ContainerStatus) []host.ContainerStatus {
	var out []host.ContainerStatus
	for _, s := range statuses {
		if s != nil {
			out = append(out, *s)
		}
	}
	return out
}

// ensureOne brings one container to its spec.
func (c *Containers) ensureOne(ctx context.Context, pod host.PodSandbox, spec host.ContainerSpec, have []record) (*host.ContainerStatus, error) {
	var err error
	pod.Stop.Last = spec.Role == host.RoleSidecar
	d := decide(specHash(pod, spec), policyOf(spec), have).excusing(pod.Worked)
	next := d.keep
	if next == nil {
		d.passedSpec = passedBefore(pod, spec, have)
		next, err = c.create(ctx, pod, spec, c.nextGeneration(pod.ID, spec.Name, have), d)
		if err != nil {
			return nil, err
		}
		d.start = true
	}
	next.Stop, next.PreStop, next.Given = pod.Stop, spec.PreStop, givenTo(spec)
	if d.start {
		err = c.switchTo(ctx, next, d.retire)
	} else {
		err = c.retire(ctx, d.retire)
	}
	if err != nil {
		return nil, err
	}
	if d.exited != nil {
		return exitedStatus(*next, d.exited), nil
	}

	if next.Started.IsZero() {
		next.Started = now()
	}
	if err := c.refresh(ctx, *next); err != nil {
		return nil, err
	}
	status, err := finishStart(ctx, c.Runtime, *next, policyOf(spec))
	if status != nil {
		status.Recycled = d.recycled
	}
	return status, err
}

// examine completes the records of generations. It settles those that have ended, and
// checks that running ones are in the current network namespace at the path netns.
func (c *Containers) examine(ctx context.Context, netns string, have []record) ([]record, error) {
	for n := range have {
		switch have[n].Phase {
		case phaseStopped:
			settled, err := c.settle(ctx, have[n], nil)
			if err != nil {
				return nil, err
			}
			have[n] = settled
		case phaseNone:
			if err := endProcesses(ctx, c.cfg, have[n]); err != nil {
				return nil, err
			}
		case phaseRunning, phaseCreated:
			have[n].Stale = elsewhere(have[n].PID, netns)
		}
		if suspended := have[n].Suspended; suspended != nil {
			have[n].Stale = suspended.stale()
		}
	}
	return have, nil
}

// networkOf returns the path of the network namespace that a container joins, or "".
func networkOf(pod host.PodSandbox, spec host.ContainerSpec) string {
	if spec.Isolation.NoNetwork {
		return ""
	}
	return pod.NetNS
}

// elsewhere reports whether a process is in another network namespace than the one at path.
// That happens when the namespace was removed and created again.
func elsewhere(pid uint32, path string) bool {
	if path == "" {
		return false
	}
	ours, err := os.Stat(path)
	if err != nil {
		return false
	}
	theirs, err := os.Stat(fmt.Sprintf("/proc/%d/ns/net", pid))
	return err == nil && !os.SameFile(ours, theirs)
}

// switchTo stops the old generations, starts the new one, and only then removes the old
// ones. The service gap is the time between the end of one process and the start of the
// next.
func (c *Containers) switchTo(ctx context.Context, next *record, old []record) error {
	for _, r := range old {
		if err := c.stop(ctx, r); err != nil {
			return err
		}
		if err := endProcesses(ctx, c.cfg, r); err != nil {
			return err
		}
	}
	if err := c.start(ctx, next); err != nil {
		return errors.Join(err, c.discard(*next))
	}
	for _, r := range old {
		if err := c.remove(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// retire stops and removes generations that have no successor, sidecars last.
func (c *Containers) retire(ctx context.Context, old []record) error {
	errs := make([]error, len(old))
	var group sync.WaitGroup
	for _, last := range []bool{false, true} {
		for n, r := range old {
			if r.Stop.Last != last {
				continue
			}
			group.Go(func() {
				if errs[n] = c.stop(ctx, r); errs[n] == nil {
					errs[n] = c.remove(ctx, r)
				}
			})
		}
		group.Wait()
	}
	return errors.Join(errs...)
}

// Remove implements host.Containers. It also ends the pod's guard, and removes the pod's
// directory, with the logs that [Config.KeepLogs] leaves.
func (c *Containers) Remove(ctx context.Context, podID string) error {
	if !namePattern.MatchString(podID) {
		return fmt.Errorf("%q is not a pod ID", podID)
	}
	ctx = c.in(ctx)
	unlock, err := c.pods.Lock(ctx, podID)
	if err != nil {
		return err
	}
	defer unlock()
	have, err := c.podRecords(ctx, podID)
	if err != nil {
		return c.explain(err)
	}
	if err := c.retire(ctx, have); err != nil {
		return c.explain(err)
	}
	if err := finishAdoption(c.imageVolumesDir(podID, "")); err != nil {
		return err
	}
	if err := errors.Join(removeAPISockets(c.cfg.APISockets, podID), removePins(c.cfg, podID)); err != nil {
		return err // the pod's directory stays, so that a sweep finds the pod
	}
	if c.cfg.KeepLogs != nil {
		pod := host.PodSandbox{ID: podID}
		if len(have) > 0 {
			pod.Namespace, pod.Name = have[0].PodNamespace, have[0].PodName
		}
		c.cfg.KeepLogs(ctx, pod, c.logDir(podID, ""))
	}
	return errors.Join(endGuard(c.cfg.Namespace, podID), removePodCgroups(ctx, c.cfg.Namespace, podID), c.removePodFiles(podID))
}

// Declared implements a part of host.Inspector.
func (r *Runtime) Declared(ctx context.Context, id string) (host.Declared, error) {
	return readDeclared(r.in(ctx), r.client, id)
}

func statusOf(r record) *host.ContainerStatus {
	return &host.ContainerStatus{
		Name:      r.Container,
		ID:        r.ID,
		PID:       cmp.Or(r.FirstPID, r.PID),
		Digest:    r.Digest,
		StartedAt: r.Started,
		Restarts:  r.Restarts,
	}
}

func exitedStatus(r record, exit *exitLabel) *host.ContainerStatus {
	status := statusOf(r)
	status.Exited, status.ExitCode, status.OverDisk, status.OOM = true, exit.Code, exit.Disk, exit.OOM
	status.Stalled = exit.Stalled
	return status
}
