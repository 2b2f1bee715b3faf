package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/containerd/containerd/v2/core/leases"
	"github.com/containerd/errdefs"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/lifecycle"
)

// Reservations returns the sum of the containers' reservations for each pod on this machine, by pod ID. While a
// successor replaces a container, only the higher of the two counts.
func (r *Runtime) Reservations(ctx context.Context) (map[string]lifecycle.Reservation, error) {
	all, err := r.allRecords(r.in(ctx))
	if err != nil {
		return nil, r.explain(err)
	}
	type container struct{ pod, name string }
	reserved := map[container]lifecycle.Reservation{}
	for _, rec := range all {
		c := container{rec.PodID, rec.Container}
		reserved[c] = reserved[c].Most(rec.Given.reservation())
	}
	pods := map[string]lifecycle.Reservation{}
	for c, amount := range reserved {
		pods[c.pod] = pods[c.pod].Add(amount)
	}
	return pods, nil
}

// Sweep removes the containers, snapshots, cgroups and directories of all pods for which
// keep returns false, including those left by an earlier run. It also ends shims that have no container.
func (r *Runtime) Sweep(ctx context.Context, keep func(podID string) bool) error {
	defer r.shims.watch(ctx)() // the caller may run no Watch

	all, err := r.allRecords(r.in(ctx))
	if err != nil {
		return r.explain(err)
	}
	ids, err := r.podDirs()
	if err != nil {
		return err
	}
	for _, rec := range all {
		ids = append(ids, rec.PodID)
	}
	ids = append(ids, podsWithCgroups(r.cfg.Namespace)...)
	slices.Sort(ids)
	var errs []error
	for _, id := range slices.Compact(ids) {
		if keep(id) {
			continue
		}
		if err := r.Containers().Remove(ctx, id); err != nil {
			errs = append(errs, fmt.Errorf("remove what is left of pod %s: %w", shortID(id), err))
		}
	}

	endAbandonedShims(r.in(ctx), r, func(string) bool { return true })
	return errors.Join(append(errs, r.shims.sweep(r.in(ctx)))...)
}

// StopAll ends all containers at once, like a power cut. The containers' records stay, and
// the next peer finds them as after a reboot. It is for tests and labs; no peer may use the
// namespace meanwhile.
func (r *Runtime) StopAll(ctx context.Context) error {
	defer r.shims.watch(ctx)()

	ctx = r.in(ctx)
	all, err := r.allRecords(ctx)
	if err != nil {
		return r.explain(err)
	}
	var errs []error
	for _, rec := range all {
		if rec.Phase != phaseNone {
			errs = append(errs, r.cut(ctx, rec))
		}
	}
	return r.explain(errors.Join(errs...))
}

// cut ends a task without recording anything on its container's labels.
func (r *Runtime) cut(ctx context.Context, rec record) error {
	task, err := r.task(ctx, rec.ID)
	if errdefs.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("end container %s: %w", rec.ID, err)
	}
	rec.Stop.Grace, rec.PreStop = 0, nil
	if err := endTask(ctx, r, task, &rec); err != nil {
		return fmt.Errorf("end container %s: %w", rec.ID, err)
	}
	return r.deleteTask(ctx, rec)
}

// Purge removes everything of this peer from the machine: pods, images, and the containerd
// namespace itself.
func (r *Runtime) Purge(ctx context.Context) error {
	if err := r.Sweep(ctx, func(string) bool { return false }); err != nil {
		return err
	}
	ctx = r.in(ctx)
	held, err := r.client.ImageService().List(ctx)
	for _, image := range held {
		err = errors.Join(err, r.client.ImageService().Delete(ctx, image.Name))
	}
	if err != nil {
		return r.explain(fmt.Errorf("remove all images: %w", err))
	}
	if err := r.collect(ctx); err != nil {
		return err
	}
	err = r.client.NamespaceService().Delete(ctx, r.cfg.Namespace)
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("remove containerd's namespace %s: %w", r.cfg.Namespace, err)
	}
	// The namespace's directories are empty now, but containerd doesn't remove them.
	for _, root := range []string{runcRoot, taskRoot} {
		if err := os.Remove(filepath.Join(root, r.cfg.Namespace)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.cfg.Logger.Debug("can't remove a directory of containerd", "error", err)
		}
	}
	return errors.Join(removeCgroups("/"+r.cfg.Namespace), os.RemoveAll(LeaseDir(r.cfg.Namespace)), datadir.Of(r.cfg.Namespace).Remove())
}

// runcRoot is the directory where containerd's shim keeps runc's state, by namespace.
const runcRoot = "/run/containerd/runc"

// taskRoot is the directory where the system's containerd keeps the working directories of shims by default, by namespace.
const taskRoot = "/var/lib/containerd/io.containerd.runtime.v2.task"

// collect makes containerd delete unreferenced content and waits for that, because a
// namespace with content can't be removed. Deleting a lease is the only way to request
// this. collect also deletes the leases of interrupted attempts.
func (r *Runtime) collect(ctx context.Context) error {
	service := r.client.LeasesService()
	if _, err := service.Create(ctx, leases.WithRandomID()); err != nil {
		return fmt.Errorf("collect containerd's garbage: %w", err)
	}
	held, err := service.List(ctx)
	if err != nil {
		return fmt.Errorf("collect containerd's garbage: %w", err)
	}
	for _, lease := range held {
		if err := service.Delete(ctx, lease, leases.SynchronousDelete); err != nil && !errdefs.IsNotFound(err) {
			return fmt.Errorf("collect containerd's garbage: %w", err)
		}
	}
	return nil
}
