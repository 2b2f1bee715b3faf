package oci

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/containerd/cgroups/v3"
)

// cgroupRoot is the directory where every distribution mounts the cgroup hierarchies.
const cgroupRoot = "/sys/fs/cgroup"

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
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	return counter(string(text), name)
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

// removeCgroups removes a directory of empty cgroups from every hierarchy. runc removes
// only the cgroup that it created for a container, not its parents.
func removeCgroups(cgroup string) error {
	roots := []string{cgroupRoot}
	if cgroups.Mode() != cgroups.Unified {
		found, err := filepath.Glob(filepath.Join(cgroupRoot, "*"))
		if err != nil {
			return fmt.Errorf("list cgroup hierarchies: %w", err)
		}
		roots = found
	}
	var errs []error
	for _, root := range roots {
		errs = append(errs, removeCgroupTree(filepath.Join(root, cgroup)))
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
