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

	"starling.dev/starling/internal/base/wake"
)

// freezer names the files and values that freeze a cgroup.
type freezer struct {
	root string
	// The file control takes on or off. The file asked holds 1 from then on, and state contains frozen once all processes have stopped.
	control, asked, state string
	on, off, frozen       string
}

func machineFreezer() freezer {
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers")); err != nil { // cgroup v1
		const file = "freezer.state"
		return freezer{
			root: cgroupRoot + "/freezer", control: file, asked: "freezer.self_freezing", state: file, on: "FROZEN", off: "THAWED", frozen: "FROZEN",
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
		_ = f.set(dir, frozen) // it may have just been removed, and areContainersFrozen tells the outcome
	}
}

// areContainersFrozen reports whether all processes in a pod's cgroup are frozen.
func areContainersFrozen(cgroup string) bool {
	f, all := machineFreezer(), processes(cgroup)
	frozen := map[int]bool{}
	for _, dir := range slices.DeleteFunc(f.children(cgroup), func(dir string) bool { return !f.isFrozen(dir) }) {
		for _, pid := range processesBelow(dir) {
			frozen[pid] = true
		}
	}
	return !slices.ContainsFunc(all, func(pid int) bool { return !frozen[pid] })
}

// staysFrozen reports whether no process of a pod can run, after [areContainersFrozen] has held. Unlike that, it accepts a command that
// runc is just adding to a frozen container, which stops before its program begins.
func staysFrozen(cgroup string) bool {
	f := machineFreezer()
	children := f.children(cgroup)
	canRun := func(dir string) bool {
		asked, _ := number(filepath.Join(dir, f.asked))
		return asked != 1 && len(processesBelow(dir)) > 0
	}
	return len(children) > 0 && !slices.ContainsFunc(children, canRun) && len(listed(f.root+cgroup+"/cgroup.procs")) == 0
}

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
	for {
		err := f.set(dir, true)
		if errors.Is(err, fs.ErrNotExist) { // a container that is about to start must find it frozen
			err = os.MkdirAll(dir, 0o755)
		}
		if err != nil || f.isFrozen(dir) {
			return err
		}
		if !wake.After(ctx, time.Millisecond) {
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
