package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// volumes keeps each pod's directories in dir/kept, and those of deleted pods in dir/released for [pod.VolumesKept].
// They stay at least as long as the pod's deployment, which may only be stopped, or as the pod, which may return.
type volumes struct {
	dir string
	// exists reports whether there is an object. Run needs it.
	exists func(context.Context, api.Key) bool
}

// ownerFile is the file beside a pod's volumes that holds their owner's name. No volume can have this name.
const ownerFile = ".owner"

func (v *volumes) kept(podID string) string { return filepath.Join(v.dir, "kept", podID) }

func (v *volumes) released(podID string) string { return filepath.Join(v.dir, "released", podID) }

// mark returns the file that exists while a pod has volumes here. It is outside of dir, which may be another disk.
func (v *volumes) mark(podID string) string { return filepath.Join(v.dir+"-in-use", podID) }

// Ensure creates a volume's directory. A pod without directories gets those that its owner released last.
func (v *volumes) Ensure(_ context.Context, d host.VolumeDir) (string, error) {
	if err := os.MkdirAll(filepath.Join(v.dir, "kept"), 0o711); err != nil {
		return "", fmt.Errorf("create the directory of volumes: %w", err)
	}
	pod := v.kept(d.PodID)
	if _, err := os.Stat(pod); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(v.mark(d.PodID)); err == nil {
			return "", fmt.Errorf("%s is gone; mount its disk or restore it, or create the directory to start with empty volumes", pod)
		}
		if err := v.takeOver(d); err != nil {
			return "", err
		}
	}
	path := filepath.Join(pod, d.Name)
	if err := os.MkdirAll(path, 0o777); err != nil {
		return "", fmt.Errorf("make volume %s: %w", d.Name, err)
	}
	if err := os.WriteFile(filepath.Join(pod, ownerFile), []byte(d.Owner), 0o600); err != nil {
		return "", fmt.Errorf("note the owner of volume %s: %w", d.Name, err)
	}
	mark := v.mark(d.PodID)
	return path, cmp.Or(os.Chmod(path, 0o777|os.ModeSticky), os.MkdirAll(filepath.Dir(mark), 0o700), os.WriteFile(mark, nil, 0o600))
}

// takeOver gives a pod the volumes that its owner released last, if any. It fails while another pod of the
// owner still has volumes here.
func (v *volumes) takeOver(d host.VolumeDir) error {
	kept, err := v.ownedBy("kept", d.Owner)
	if err != nil {
		return err
	}
	if len(kept) > 0 {
		return fmt.Errorf("an earlier pod of %s still uses its volumes in %s; this pod gets them when that one has stopped", d.Owner, v.kept(kept[0].Name()))
	}
	released, err := v.ownedBy("released", d.Owner)
	if err != nil || len(released) == 0 {
		return err
	}
	latest := slices.MinFunc(released, func(a, b fs.FileInfo) int { return cmp.Compare(ageOf(a), ageOf(b)) })
	if err := os.Rename(v.released(latest.Name()), v.kept(d.PodID)); err != nil {
		return fmt.Errorf("take over the volumes of %s: %w", d.Owner, err)
	}
	return nil
}

// ownedBy lists the directories of an owner's pods in dir/kept or dir/released.
func (v *volumes) ownedBy(below, owner string) (pods []fs.FileInfo, err error) {
	entries, err := os.ReadDir(filepath.Join(v.dir, below))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("look for the volumes of %s: %w", owner, err)
	}
	for _, e := range entries {
		name, err := os.ReadFile(filepath.Join(v.dir, below, e.Name(), ownerFile))
		if err != nil || string(name) != owner {
			continue // released by a version that stored no owner, or just removed
		}
		if info, err := e.Info(); err == nil {
			pods = append(pods, info)
		}
	}
	return pods, nil
}

// ageOf returns how long ago a directory was released. This is its modification time, counted from the Unix
// epoch, because a wrong date of the machine must not remove data. A directory with a real date was changed by
// somebody else, and counts as released now.
func ageOf(released fs.FileInfo) time.Duration {
	if age := released.ModTime().Sub(time.Unix(0, 0)); age < pod.VolumesKept {
		return age
	}
	return 0
}

// Release moves the pod's volumes to the released ones.
func (v *volumes) Release(_ context.Context, podID string) error {
	if err := os.RemoveAll(v.mark(podID)); err != nil {
		return fmt.Errorf("release the pod's volumes: %w", err)
	}
	if _, err := os.Stat(v.kept(podID)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.MkdirAll(filepath.Join(v.dir, "released"), 0o700); err != nil {
		return fmt.Errorf("create the directory of released volumes: %w", err)
	}
	_ = v.collect(time.Second) // keeps the order of releases; Run reports errors
	if err := os.Chtimes(v.kept(podID), time.Time{}, time.Unix(0, 0)); err != nil {
		return fmt.Errorf("note that the pod's volumes are released: %w", err)
	}
	if err := os.Rename(v.kept(podID), v.released(podID)); err != nil {
		return fmt.Errorf("release the pod's volumes: %w", err)
	}
	return nil
}

// Run removes released volumes after [pod.VolumesKept].
func (v *volumes) Run(ctx context.Context) error {
	for wake.After(ctx, time.Hour) {
		if err := v.keep(ctx); err != nil {
			return err
		}
		if err := v.collect(time.Hour); err != nil {
			return err
		}
	}
	return nil
}

// keep makes the released volumes of existing deployments and pods young again.
func (v *volumes) keep(ctx context.Context) error {
	exists := func(name string) bool {
		key, err := kinds.Catalog().ParseKey(name)
		return err == nil && v.exists(ctx, key)
	}
	owners, err := filepath.Glob(filepath.Join(v.dir, "released", "*", ownerFile))
	for _, file := range owners {
		owner, failed := os.ReadFile(file)
		if failed == nil && (exists(string(owner)) || exists(path.Dir(string(owner)))) {
			err = errors.Join(err, os.Chtimes(filepath.Dir(file), time.Time{}, time.Unix(0, 0)))
		}
	}
	return err
}

// collect makes the released volumes older by the given time, and removes those that are too old.
func (v *volumes) collect(passed time.Duration) error {
	entries, err := os.ReadDir(filepath.Join(v.dir, "released"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for released volumes: %w", err)
	}
	var errs []error
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			continue
		}
		if age := ageOf(info) + passed; age < pod.VolumesKept {
			err = os.Chtimes(v.released(e.Name()), time.Time{}, time.Unix(0, 0).Add(age))
		} else {
			err = os.RemoveAll(v.released(e.Name()))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the owner's next pod may have taken it
			errs = append(errs, fmt.Errorf("collect the volumes of pod %s: %w", e.Name(), err))
		}
	}
	return errors.Join(errs...)
}
