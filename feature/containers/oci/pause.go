package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/internal/syncs"
)

// freezer names the files and values that freeze a cgroup.
type freezer struct {
	root string
	// The file control takes on or off. The file asked holds 1 from then on, and state contains frozen once all processes have stopped.
	control, asked, state string
	on, off, frozen       string
	// canDeadlock is true of cgroup v1. In execve, a thread waits for the end of the others, which can't end once they are frozen.
	// Only a thaw ends that wait.
	canDeadlock bool
}

func machineFreezer() freezer {
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers")); err != nil { // cgroup v1
		const file = "freezer.state"
		return freezer{
			root: cgroupRoot + "/freezer", control: file, asked: "freezer.self_freezing", state: file, on: "FROZEN", off: "THAWED", frozen: "FROZEN",
			canDeadlock: true,
		}
	}
	const file = "cgroup.freeze"
	return freezer{root: cgroupRoot, control: file, asked: file, state: "cgroup.events", on: "1", off: "0", frozen: "frozen 1"}
}

func (f freezer) set(dir string, frozen bool) error {
	value := f.off
	if frozen {
		value = f.on
	}
	return os.WriteFile(filepath.Join(dir, f.control), []byte(value), 0)
}

func (f freezer) isFrozen(dir string) bool {
	state, _ := os.ReadFile(filepath.Join(dir, f.state))
	return strings.Contains(string(state), f.frozen)
}

// children returns the directories of the children of a cgroup.
func (f freezer) children(cgroup string) (dirs []string) {
	entries, _ := os.ReadDir(f.root + cgroup) // a pod that has never run has no cgroup
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, filepath.Join(f.root, cgroup, e.Name()))
		}
	}
	return dirs
}

// freezeContainers begins to freeze the containers in a pod's cgroup, or thaws them. It uses the cgroups between that of the pod and
// those of runc, so that neither [Pause] nor runc undoes it.
func freezeContainers(cgroup string, frozen bool) {
	f := machineFreezer()
	for _, dir := range f.children(cgroup) {
		_ = f.set(dir, frozen) // it may have just been removed, and staysFrozen tells the outcome
	}
}

// staysFrozen reports whether no process of a pod can go on with its program. That holds as soon as the kernel has been asked to freeze
// it. A process in a system call may reach the frozen state much later, or never.
func staysFrozen(cgroup string) bool {
	f := machineFreezer()
	children := f.children(cgroup)
	canRun := func(dir string) bool {
		asked, _ := number(filepath.Join(dir, f.asked))
		return asked != 1 && len(processesBelow(dir)) > 0
	}
	return len(children) > 0 && !slices.ContainsFunc(children, canRun) && len(listed(f.root+cgroup+"/cgroup.procs")) == 0
}

// firstPauseTry is how long [Pause] waits before it suspects a deadlock, thaws briefly and begins again. Later tries and thaws are
// longer, since the disk or the processors may be busy.
const firstPauseTry = 100 * time.Millisecond

// Pause freezes all processes of a pod and waits until they have stopped, or thaws them.
func Pause(ctx context.Context, namespace, podID string, paused bool) error {
	f := machineFreezer()
	dir := f.root + podCgroup(namespace, podID)
	if !paused {
		if err := f.set(dir, false); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}

	began, patience := time.Now(), firstPauseTry
	for {
		if f.canDeadlock && time.Since(began) > patience {
			_ = f.set(dir, false) // the next write reports errors
			syncs.After(ctx, patience/10)
			patience *= 2
		}

		err := f.set(dir, true)
		if errors.Is(err, fs.ErrNotExist) { // a container that is about to start must find it frozen
			err = os.MkdirAll(dir, 0o755)
		}
		if err != nil || f.isFrozen(dir) {
			return err
		}
		if !syncs.After(ctx, time.Millisecond) {
			return fmt.Errorf("pause the pod: %w", context.Cause(ctx))
		}
	}
}

// ResumeAll thaws the pods that a peer left paused when it was killed.
func ResumeAll(namespace string) (err error) {
	for _, root := range []string{cgroupRoot, cgroupRoot + "/freezer"} {
		pods, _ := os.ReadDir(filepath.Join(root, namespace)) // one of them does not exist
		for _, pod := range pods {
			if pod.IsDir() {
				err = errors.Join(err, Pause(context.Background(), namespace, pod.Name(), false))
			}
		}
	}
	return err
}
