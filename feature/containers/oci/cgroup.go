package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/containerd/cgroups/v3"
)

// cgroupRoot is the directory where every distribution mounts the cgroup hierarchies.
const cgroupRoot = "/sys/fs/cgroup"

// controlPath returns the path of a cgroup's file, whose name begins with that of its controller.
func controlPath(root, cgroup, file string, unified bool) string {
	if unified {
		return filepath.Join(root, cgroup, file)
	}
	controller, _, _ := strings.Cut(file, ".")
	return filepath.Join(root, controller, cgroup, file)
}

// oomKills returns how many processes of a cgroup the kernel killed because memory ran out.
// Call it before deleting the task, because that removes the cgroup.
func oomKills(cgroup string) (uint64, error) {
	path := filepath.Join(cgroupRoot, "memory", cgroup, "memory.oom_control")
	if cgroups.Mode() == cgroups.Unified {
		path = filepath.Join(cgroupRoot, cgroup, "memory.events")
	}
	return readCounter(path, "oom_kill")
}

// readCounter reads one of the counters in a cgroup's file.
func readCounter(path, name string) (uint64, error) {
	text, err := readKernelFile(path)
	if err != nil {
		return 0, err
	}
	return counter(text, name)
}

// readKernelFile reads a file of a cgroup or of /proc. Several are read for each container every few seconds. [os.ReadFile] takes more
// system calls and garbage, since it registers such a file with the runtime's poller, and finds no size.
func readKernelFile(path string) (string, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return "", &fs.PathError{Op: "open", Path: path, Err: err}
	}
	defer func() { _ = syscall.Close(fd) }() // nothing was written

	var text strings.Builder
	var chunk [4096]byte
	for {
		n, err := syscall.Read(fd, chunk[:])
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return "", &fs.PathError{Op: "read", Path: path, Err: err}
		case n == 0:
			return text.String(), nil
		default:
			text.Write(chunk[:n])
		}
	}
}

// counter returns the value of the line "name value" in a cgroup's file.
func counter(text, name string) (uint64, error) {
	for line := range strings.Lines(text) {
		if value, found := strings.CutPrefix(strings.TrimSpace(line), name+" "); found {
			return strconv.ParseUint(value, 10, 64)
		}
	}
	return 0, fmt.Errorf("find %s among the cgroup's counters: %w", name, fs.ErrNotExist)
}

// hierarchies returns the directories of a cgroup: one with cgroup v2, and with v1 one for each controller that has it.
func hierarchies(cgroup string) []string {
	if cgroups.Mode() == cgroups.Unified {
		return []string{filepath.Join(cgroupRoot, cgroup)}
	}
	dirs, _ := filepath.Glob(filepath.Join(cgroupRoot, "*", cgroup)) // the names of our cgroups contain no patterns
	return dirs
}

// podIDPattern matches the names of the pods' cgroups.
var podIDPattern = regexp.MustCompile(`^[0-9a-f]{16}$`)

// podsWithCgroups returns the IDs of the pods that have a cgroup, once for each hierarchy.
func podsWithCgroups(namespace string) (ids []string) {
	for _, dir := range hierarchies("/" + namespace) {
		entries, _ := os.ReadDir(dir) // it is missing until the first pod starts
		for _, e := range entries {
			if e.IsDir() && podIDPattern.MatchString(e.Name()) {
				ids = append(ids, e.Name())
			}
		}
	}
	return ids
}

// removePodCgroups removes the cgroups of a pod whose containers are gone. It first kills the processes that remain, such as
// runc's after a start that timed out. containerd doesn't know them.
func removePodCgroups(ctx context.Context, namespace, podID string) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTime)
	defer cancel()
	if err := Kill(ctx, namespace, podID); err != nil {
		return err
	}
	return removeCgroups(podCgroup(namespace, podID))
}

// removeCgroups removes a directory of empty cgroups from every hierarchy. runc removes
// only the cgroup that it created for a container, not its parents.
func removeCgroups(cgroup string) error {
	var errs []error
	for _, dir := range hierarchies(cgroup) {
		errs = append(errs, removeCgroupTree(dir))
	}
	return errors.Join(errs...)
}

// removeCgroupTree removes a cgroup and its children. A cgroup's own files can't be removed
// and don't need to be.
func removeCgroupTree(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove cgroup: %w", err)
	}
	var errs []error
	for _, e := range entries {
		if e.IsDir() {
			errs = append(errs, removeCgroupTree(filepath.Join(dir, e.Name())))
		}
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		errs = append(errs, fmt.Errorf("remove cgroup: %w", err))
	}
	return errors.Join(errs...)
}
