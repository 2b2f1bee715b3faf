package oci

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
)

// Kill kills all processes of a pod, and waits until they have ended. [Runtime.Watch] reports the exits.
func Kill(ctx context.Context, namespace, podID string) error {
	if err := emptyCgroup(ctx, podCgroup(namespace, podID)); err != nil {
		return fmt.Errorf("kill the pod: %w", err)
	}
	return nil
}

// killIfFrozen kills all processes of a pod that its guard has frozen. With cgroup v1, SIGKILL alone would not end them.
func killIfFrozen(namespace, podID string) {
	file, cgroup := deadlineFile(namespace, podID), podCgroup(namespace, podID)
	if readFreezes(file).IsFrozen() {
		killUnleased(file, cgroup)
	}
}

// killUnleased kills the processes of a pod whose lease has run out.
func killUnleased(file, cgroup string) {
	// Without this file the end is shown as an exit with code 137. The peer looks for it as soon as the container has ended.
	_ = os.WriteFile(killedFile(file), nil, 0o600)
	killCgroup(cgroup, processes(cgroup))
}

// emptyCgroup kills the processes in and below a cgroup, and waits until they have ended.
func emptyCgroup(ctx context.Context, cgroup string) error {
	for {
		found := processes(cgroup)
		if len(found) == 0 {
			return nil
		}

		killCgroup(cgroup, found)
		if !syncs.After(ctx, 10*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}

// killCgroup kills every process of a cgroup and its children, which were just found.
// Processes that it can't kill now are left to the next call.
func killCgroup(cgroup string, found []int) {
	if os.WriteFile(filepath.Join(cgroupRoot, cgroup, "cgroup.kill"), []byte("1"), 0o600) != nil {
		for _, pid := range found { // cgroup v1, or a kernel before 5.14
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
	freezeContainers(cgroup, false) // with cgroup v1, a frozen process only ends when it thaws
}

// processes returns the processes in a cgroup and its children, in every hierarchy.
func processes(cgroup string) (pids []int) {
	for _, dir := range hierarchies(cgroup) {
		pids = append(pids, processesBelow(dir)...)
	}
	return pids
}

// processesBelow returns the processes in one directory of a cgroup, and in its children.
func processesBelow(dir string) (pids []int) {
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "cgroup.procs" {
			pids = append(pids, listed(path)...)
		}
		return nil
	})
	return pids
}

func listed(procs string) (pids []int) {
	raw, err := os.ReadFile(procs)
	if err != nil {
		return nil
	}
	for _, field := range strings.Fields(string(raw)) {
		if pid, err := strconv.Atoi(field); err == nil && pid > 1 {
			pids = append(pids, pid)
		}
	}
	return pids
}
