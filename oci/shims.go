package oci

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/containerd/errdefs"
	"github.com/prometheus/procfs"
)

// If the creation of a task is cancelled, as by the death of the peer, containerd may forget the shim that it has just started.
// That shim and its logger would stay until the next boot.

// runcShim is the program of the default shim. Other shims have other processes around them, and are left alone.
const runcShim = "containerd-shim-runc-v2"

// shim is a running shim of this peer.
type shim struct {
	pid       int
	container string // its ID
}

// endAbandonedShims kills the selected shims whose containers no longer exist. It only logs a failure.
func endAbandonedShims(ctx context.Context, r *Runtime, selected func(container string) bool) {
	for _, s := range findShims(r.cfg) {
		if !selected(s.container) || s.runsContainer() {
			continue
		}
		if _, err := r.client.ContainerService().Get(ctx, s.container); !errdefs.IsNotFound(err) {
			continue
		}

		if err := s.kill(r.cfg); err != nil {
			r.cfg.Logger.Debug("can't end an abandoned shim", "container", s.container, "error", err)
		}
	}
}

// findShims returns the shims that the peer's containerd has started for its namespace.
func findShims(cfg Config) (list []shim) {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if s, ok := shimAt(cfg, p.PID); ok {
			list = append(list, s)
		}
	}
	return list
}

func shimAt(cfg Config, pid int) (shim, bool) {
	// The name comes first, because reading the arguments of a process that hangs can block.
	if name, _ := readKernelFile(fmt.Sprintf("/proc/%d/comm", pid)); !strings.HasPrefix(name, "containerd-shim") {
		return shim{}, false
	}

	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have ended
	args := strings.Split(string(text), "\x00")
	flags := map[string]string{}
	for i, value := range args[1:] {
		flags[args[i]] = value
	}

	isCleanup := slices.Contains(args, "delete") // containerd runs the same program for that
	ours := filepath.Base(args[0]) == runcShim && flags["-namespace"] == cfg.Namespace && flags["-address"] == cfg.Socket
	return shim{pid, flags["-id"]}, ours && !isCleanup
}

// runsContainer reports whether the shim has a child in another cgroup. Its logger shares the shim's own.
func (s shim) runsContainer() bool {
	own, _ := readKernelFile(fmt.Sprintf("/proc/%d/cgroup", s.pid))
	return slices.ContainsFunc(children(s.pid), func(child uint32) bool {
		group, err := readKernelFile(fmt.Sprintf("/proc/%d/cgroup", child))
		return err == nil && group != own
	})
}

// kill kills the shim. Its logger then reads the end of the output, and ends too.
func (s shim) kill(cfg Config) error {
	process, err := watch(s.pid)
	if err != nil {
		return err
	}
	defer process.Close()

	if now, ok := shimAt(cfg, s.pid); !ok || now != s {
		return os.ErrProcessDone // another process has got its number
	}
	return process.signal(syscall.SIGKILL)
}
