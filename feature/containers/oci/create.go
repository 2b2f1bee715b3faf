package oci

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	tasksapi "github.com/containerd/containerd/api/services/tasks/v1"
	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/pkg/oci"
	"github.com/containerd/errdefs"
	"github.com/containerd/errdefs/pkg/errgrpc"
	"github.com/containerd/ttrpc"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// cleanupTime is the timeout of the cleanup after a failure. The caller's own deadline may
// have passed by then.
const cleanupTime = 15 * time.Second

// nextGeneration returns a number above that of any generation that exists or has left a
// log. So all runs in the log stay distinct as long as the pod lives on this machine.
func (r *Runtime) nextGeneration(podID, container string, have []record) uint64 {
	greatest := greatestRun(r.logDir(podID, container))
	for _, h := range have {
		greatest = max(greatest, h.Generation)
	}
	return greatest + 1
}

// create prepares a generation with its snapshot, container and task, so that only its
// program remains to be executed.
func (c *Containers) create(
	ctx context.Context, pod host.PodSandbox, spec host.ContainerSpec, generation uint64, d decision,
) (*record, error) {
	if spec.Memory > 0 && c.cfg.NoMemoryCgroup {
		return nil, imagestore.NewFault(api.NoMemoryCgroup, nil,
			"container %s of pod %s has a memory limit, and the kernel's memory cgroup is off",
			spec.Name, pod.Name)
	}
	for _, m := range spec.Mounts {
		if err := checkMount(ctx, c.cfg, m.Source, m.Target); err != nil {
			return nil, err
		}
	}
	image, err := c.images.Find(ctx, spec.Image, spec.Digest)
	if err != nil {
		return nil, err
	}
	rec := record{
		ID:           containerID(pod.ID, spec.Name, generation),
		PodID:        pod.ID,
		PodNamespace: pod.Namespace,
		PodName:      pod.Name,
		Container:    spec.Name,
		Generation:   generation,
		SpecHash:     specHash(pod, spec),
		Digest:       image.Target().Digest.String(),
		Shim:         c.shims.choose(ctx, pod.ID, spec, image),
		Restarts:     d.restarts,
		Failures:     d.failures,
		Stop:         pod.Stop,
		Given:        givenTo(spec),
		PostStart:    spec.PostStart,
		PostStartDue: len(spec.PostStart) > 0,
		PreStop:      spec.PreStop,
		Phase:        phaseCreated,

		PostStartPassed: d.passedSpec,
	}
	if err := os.MkdirAll(c.logDir(pod.ID, spec.Name), 0o755); err != nil {
		return nil, fmt.Errorf("make the container's log directory: %w", err)
	}
	if c.cfg.BeginLogs != nil {
		if err := c.cfg.BeginLogs(ctx, pod.ID, c.logDir(pod.ID, "")); err != nil {
			return nil, fmt.Errorf("prepare the pod's log directory: %w", err)
		}
	}
	if c.cfg.LogOpened != nil {
		c.cfg.LogOpened()
	}
	volumes, err := c.imageVolumes(ctx, pod.ID, spec, image)
	if err != nil {
		return nil, err
	}
	spec.Mounts = append(volumes, keepingSubpathOwners(spec.Mounts)...)
	pod.NetNS = networkOf(pod, spec)
	return c.createTask(ctx, pod, spec, rec, image)
}

// createTask waits for its turn, and then creates the container and the task of a generation.
func (c *Containers) createTask(
	ctx context.Context, pod host.PodSandbox, spec host.ContainerSpec, rec record, image containerd.Image,
) (*record, error) {
	release, err := c.shims.takeTurn(ctx, rec.Shim)
	if err != nil {
		return nil, startFailure(rec, err)
	}
	defer release()
	ctx, cancel := withFinishTime(ctx)
	defer cancel()

	pins, mounts, err := pinSubpaths(c.cfg, pod.ID, spec)
	defer unpin(c.cfg, pins)
	if err != nil {
		return nil, startFailure(rec, err)
	}
	spec.Mounts = mounts

	container, err := c.define(ctx, withMachineNames(pod), spec, rec, image, withPins(pins))
	if spec.Disk > 0 { // even after an error, since the container may exist
		c.diskLimits.created.Add(1)
	}
	if err != nil {
		return nil, err
	}
	task, err := c.shims.newTask(ctx, rec.Shim, container, logTo(c.cfg, c.loggerArgs(rec, pod, spec)))
	if err != nil {
		return nil, errors.Join(startFailure(rec, err), c.discard(rec))
	}
	if err := c.limitPods(); err != nil { // its cgroup exists now
		c.cfg.Logger.Warn("pods can take the memory of this machine's own programs", "error", err)
	}
	rec.PID = task.Pid()
	if err := noteFlaw(ctx, &rec, container); err != nil {
		c.cfg.Logger.Debug("can't inspect the program of a container", "container", rec.ID, "error", err)
	}
	return &rec, nil
}

// finishTime is how long the creation of a container may go on after it was cancelled.
const finishTime = 5 * time.Second

// withFinishTime returns a context that ends finishTime after ctx. containerd and its shim go on with a cancelled call, so an
// immediate cleanup would miss the snapshot, cgroup or task that they create afterwards.
func withFinishTime(ctx context.Context) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer cancel()
		if syncs.Await(later, ctx.Done()) {
			syncs.After(later, finishTime)
		}
	}()
	return later, cancel
}

// define creates the containerd container and its snapshot. If a snapshot of this name
// exists, an interrupted attempt left it, and define replaces it.
func (c *Containers) define(
	ctx context.Context, pod host.PodSandbox, spec host.ContainerSpec, rec record, image containerd.Image, more ...oci.SpecOpts,
) (containerd.Container, error) {
	shim, shimOptions, err := runtimeFor(spec.Runtime)
	if err != nil {
		return nil, err
	}
	options := []containerd.NewContainerOpts{
		containerd.WithImage(image),
		containerd.WithSnapshotter(imagestore.Snapshotter),
		containerd.WithNewSnapshot(rec.ID, image),
		containerd.WithContainerLabels(rec.labels()),
		containerd.WithImageStopSignal(image, "SIGTERM"),
		containerd.WithNewSpec(append(c.specOptions(pod, spec, rec, image), more...)...),
	}
	if shimOptions != nil {
		options = append(options, containerd.WithRuntime(shim, shimOptions))
	} else {
		options = append(options, containerd.WithRuntime(shim, nil))
	}
	container, err := c.client.NewContainer(ctx, rec.ID, options...)
	if errdefs.IsAlreadyExists(err) {
		if err := c.removeSnapshot(ctx, rec.ID); err != nil {
			return nil, err
		}
		container, err = c.client.NewContainer(ctx, rec.ID, options...)
	}
	if err != nil {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
		defer cancel()
		return nil, errors.Join(startFailure(rec, err), c.removeSnapshot(cleanup, rec.ID))
	}
	return container, nil
}

func (r *Runtime) removeSnapshot(ctx context.Context, id string) error {
	err := r.client.SnapshotService(imagestore.Snapshotter).Remove(ctx, id)
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("remove snapshot %s: %w", id, err)
	}
	return nil
}

// start executes the program of a generation that create prepared. It makes a single call,
// directly to the task service, because the service gap includes this call.
func (c *Containers) start(ctx context.Context, rec *record) error {
	response, err := c.client.TaskService().Start(ctx, &tasksapi.StartRequest{ContainerID: rec.ID})
	if err != nil {
		return startFailure(*rec, errgrpc.ToNative(err))
	}
	rec.PID, rec.Phase, rec.Started = response.Pid, phaseRunning, now()
	return nil
}

// refresh records that a generation runs, with its reservation and its stop settings.
func (r *Runtime) refresh(ctx context.Context, rec record) error {
	all := rec.labels()
	labels := map[string]string{
		labelStop:    all[labelStop],
		labelPreStop: all[labelPreStop],
		labelGiven:   all[labelGiven],
		labelStarted: rec.Started.UTC().Format(time.RFC3339Nano),
	}
	return r.setLabels(ctx, rec.ID, labels)
}

// startFailure returns the reason why a container could not start, in the words of the OCI
// runtime.
func startFailure(rec record, err error) error {
	if errdefs.IsUnavailable(err) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("create container %s of pod %s: %w", rec.Container, rec.PodName, err)
	}

	// A pod's own shim may end because of its spec.
	if rec.Shim != "" && strings.Contains(err.Error(), ttrpc.ErrClosed.Error()) { // containerd passes on only the text
		return imagestore.NewFault(api.RuntimeUnavailable, err,
			"container %s of pod %s can't start: its containerd shim ended", rec.Container, rec.PodName)
	}

	reason := withAdvice(plainReason(err.Error()))
	return imagestore.NewFault(api.StepFailed, err, "container %s of pod %s can't start: %s", rec.Container, rec.PodName, reason)
}

// plainReason removes the prefixes that containerd and runc add to an error.
func plainReason(text string) string {
	for _, prefix := range []string{
		"failed to create task for container: ",
		"failed to create shim task: ",
		"OCI runtime create failed: ",
		"OCI runtime start failed: ",
		"runc create failed: ",
		"runc start failed: ",
		"unable to start container process: ",
		"cannot start a container process: ",
	} {
		text = strings.TrimPrefix(text, prefix)
	}
	return strings.TrimSuffix(text, ": unknown")
}

// now returns the time in the form that labels store, so that a status doesn't change when
// it is recorded.
func now() time.Time { return time.Now().UTC().Round(0) }
