package oci

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/cio"
	"github.com/containerd/containerd/v2/pkg/oci"
	"github.com/containerd/errdefs"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

const (
	// sharedShims is the number of shims that a peer's containers share. Two replicas and their surge need three.
	sharedShims = 4
	// groupAnnotation makes runc's shim serve all containers of a namespace that have the same value.
	groupAnnotation = "io.containerd.runc.v2.group"
	// shimSockets is the directory in which shims listen.
	shimSockets = "/run/containerd/s"
)

// shimGroups manages the shims that containers share. A group has a name; "" stands for a container's own shim.
// Lock order: the pod, the group's queue, the machine's turn, the group's lock.
type shimGroups struct {
	r     *Runtime
	names []string
	// queues admit one start at a time, so that a slow shim takes only one of the machine's turns.
	queues map[string]startTurns
	// locks are held while a task is created or deleted. A shim ends after its last task, and must get no new one meanwhile.
	locks syncs.KeyedMutex
	// unwatchable is set once a shim has listened at an unexpected place. Later containers get their own.
	unwatchable atomic.Bool
	// checkEvery is the pause between two checks for shims that hang, and patience how long one may be silent.
	checkEvery, patience time.Duration
}

func newShimGroups(r *Runtime) *shimGroups {
	g := &shimGroups{r: r, queues: map[string]startTurns{}, checkEvery: shimCheckEvery, patience: shimPatience}
	for n := range sharedShims {
		name := fmt.Sprint("shared-", n)
		g.names = append(g.names, name)
		g.queues[name] = make(startTurns, 1)
	}
	return g
}

// choose returns the group of a new container.
func (g *shimGroups) choose(ctx context.Context, podID string, spec host.ContainerSpec, image containerd.Image) string {
	onRunc := spec.Runtime == "" || spec.Runtime == "runc"
	if g.r.cfg.ShimGroup == nil || !onRunc || g.unwatchable.Load() {
		return ""
	}

	declarations, err := declaredOf(ctx, image)
	if err != nil {
		return ""
	}
	n, shares := g.r.cfg.ShimGroup(ctx, podID, declarations.Healthcheck)
	if !shares {
		return ""
	}
	return g.names[n%sharedShims]
}

// socket returns the path at which the shim of a group listens.
func (g *shimGroups) socket(group string) string {
	return fmt.Sprintf("%s/%x", shimSockets, sha256.Sum256([]byte(filepath.Join(g.r.cfg.Socket, g.r.cfg.Namespace, group))))
}

// find returns the running shim of a group. If containerd can't connect to one within 100 ms, it gives the socket to a new one,
// and the old one keeps its containers. find then returns the newest.
func (g *shimGroups) find(group string) (newest shim, ok bool) {
	for _, s := range findShims(g.r.cfg) {
		if s.listensAt(g.socket(group)) && (!ok || statOf(s.pid).Starttime > statOf(newest.pid).Starttime) {
			newest, ok = s, true
		}
	}
	return newest, ok
}

func (g *shimGroups) isShared(s shim) bool {
	return slices.ContainsFunc(g.names, func(group string) bool { return s.listensAt(g.socket(group)) })
}

// takeTurn waits for a turn to create a container, in its group and on the machine. The caller must call release.
func (g *shimGroups) takeTurn(ctx context.Context, group string) (release func(), err error) {
	if group == "" {
		return g.r.turns.take(ctx)
	}

	leaveQueue, err := g.queues[group].take(ctx)
	if err != nil {
		return nil, err
	}
	endTurn, err := g.r.turns.take(ctx)
	if err != nil {
		leaveQueue()
		return nil, err
	}
	return func() {
		endTurn()
		leaveQueue()
	}, nil
}

// createTimeout makes a shared shim end a runc that hangs. It learns of a deadline, but not of a cancellation.
const createTimeout = 2 * time.Minute

// newTask creates the task of a container of a group.
func (g *shimGroups) newTask(ctx context.Context, group string, c containerd.Container, output cio.Creator) (containerd.Task, error) {
	if group == "" {
		return c.NewTask(ctx, output)
	}

	unlock, err := g.locks.Lock(ctx, group)
	if err != nil {
		return nil, err
	}
	defer unlock()

	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	task, err := c.NewTask(ctx, output)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(g.socket(group)); errors.Is(err, fs.ErrNotExist) && !g.unwatchable.Swap(true) {
		g.r.cfg.Logger.Warn("containers no longer share shims, because a shim's socket is not at its usual place", "error", err)
	}
	return task, nil
}

// shrink calls remove, which deletes a task of a group. It then ends the group's shim if that has no more tasks.
func (g *shimGroups) shrink(ctx context.Context, group string, remove func() error) error {
	if group == "" {
		return remove()
	}

	unlock, err := g.locks.Lock(ctx, group)
	if err != nil {
		return err
	}
	defer unlock()

	if err := remove(); err != nil {
		return err
	}
	return g.endIfUnused(ctx, group)
}

// sweep ends the shared shims that have no tasks.
func (g *shimGroups) sweep(ctx context.Context) (err error) {
	for _, group := range g.names {
		if _, missing := os.Stat(g.socket(group)); missing == nil {
			err = errors.Join(err, g.shrink(ctx, group, func() error { return nil }))
		}
	}
	return err
}

// endIfUnused ends the shim of a group without tasks, and removes its socket. A shim usually does both by itself, but only after
// it has answered, and not if it was killed or a start was cancelled. The caller holds the group's lock.
func (g *shimGroups) endIfUnused(ctx context.Context, group string) error {
	members, err := g.r.client.ContainerService().List(ctx, fmt.Sprintf("labels.%q==%s", labelShim, group))
	if err != nil {
		return fmt.Errorf("list the containers of shim %s: %w", group, err)
	}
	for _, member := range members {
		if _, err := g.r.process(ctx, member.ID); !errdefs.IsNotFound(err) {
			return err
		}
	}

	if s, ok := g.find(group); ok {
		if s.runsContainer() {
			return nil // containerd has lost its task; the removal of that container leads here again
		}
		if err := s.kill(ctx, g.r.cfg); err != nil {
			return fmt.Errorf("end shim %s: %w", group, err)
		}
	}
	return os.RemoveAll(g.socket(group))
}

func withShimGroup(group string) oci.SpecOpts {
	return oci.WithAnnotations(map[string]string{groupAnnotation: group})
}

// leave gives the later tasks of a container their own shims, for a pod that got its sleep setting while it ran. The label
// stays, since the present task is still in the group.
func (g *shimGroups) leave(ctx context.Context, rec record) error {
	if rec.Shim == "" {
		return nil
	}

	container, err := g.r.client.LoadContainer(ctx, rec.ID)
	if err != nil {
		return err
	}
	spec, err := container.Spec(ctx)
	if err != nil {
		return err
	}

	delete(spec.Annotations, groupAnnotation)
	changed := containers.Container{ID: rec.ID}
	if err := containerd.WithSpec(spec)(ctx, g.r.client, &changed); err != nil {
		return err
	}
	_, err = g.r.client.ContainerService().Update(ctx, changed, "spec")
	return err
}
