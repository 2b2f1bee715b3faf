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
	container string // the ID of its first one
}

// endAbandonedShims kills the selected shims whose only container no longer exists. It only logs a failure.
func endAbandonedShims(ctx context.Context, r *Runtime, selected func(container string) bool) {
	for _, s := range findShims(r.cfg) {
		if !selected(s.container) || s.runsContainer() || r.shims.isShared(s) {
			continue
		}
		if _, err := r.client.ContainerService().Get(ctx, s.container); !errdefs.IsNotFound(err) {
			continue
		}

		if err := s.kill(ctx, r.cfg); err != nil {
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

func (s shim) runsContainer() bool { return slices.ContainsFunc(children(s.pid), s.isContainer) }

// isContainer reports whether a child of the shim is in another cgroup. Loggers share the shim's own.
func (s shim) isContainer(child uint32) bool {
	own, _ := readKernelFile(fmt.Sprintf("/proc/%d/cgroup", s.pid))
	group, err := readKernelFile(fmt.Sprintf("/proc/%d/cgroup", child))
	return err == nil && group != own
}

// listensAt reports whether the shim has a socket that was bound to a path, even if the path has been removed since.
func (s shim) listensAt(path string) bool {
	const inodeColumn = 6

	process, err := procfs.NewProc(s.pid)
	if err != nil {
		return false
	}
	open, _ := process.FileDescriptorTargets() // it may have ended
	sockets, _ := readKernelFile(fmt.Sprintf("/proc/%d/net/unix", s.pid))
	for line := range strings.Lines(sockets) {
		if !strings.HasSuffix(line, " "+path+"\n") {
			continue
		}
		if columns := strings.Fields(line); len(columns) > inodeColumn && slices.Contains(open, "socket:["+columns[inodeColumn]+"]") {
			return true
		}
	}
	return false
}

// isBusy reports whether the shim waits for a processor, a disk, runc or a logger. It ends runc by itself when a call times out.
func (s shim) isBusy() bool {
	threads, _ := procfs.AllThreads(s.pid) // it may have ended
	for _, thread := range threads {
		stat, _ := thread.Stat()
		switch stat.State {
		case "T":
			return false
		case "R", "D":
			return true
		}
	}

	return slices.ContainsFunc(children(s.pid), func(child uint32) bool {
		return !s.isContainer(child) && (isRunc(child) || isStartingLogger(child))
	})
}

// isRunc goes by the name of the process, because the program's file may be the target of a link, or replaced by an upgrade.
func isRunc(pid uint32) bool {
	stat := statOf(int(pid))
	return stat.Comm == "runc" && stat.State != "Z"
}

// isStartingLogger reports whether a shim's child has yet to say that it is ready. It waits for the keeper to create the log file.
func isStartingLogger(pid uint32) bool {
	ready, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, fdReady))
	return strings.HasPrefix(ready, "pipe:") && containerOfLogger(pid) != ""
}

// statOf returns the zero value for a process that has ended.
func statOf(pid int) (stat procfs.ProcStat) {
	if process, err := procfs.NewProc(pid); err == nil {
		stat, _ = process.Stat()
	}
	return stat
}

// endLogger ends the logger of a container that the shim has failed to create. The shim would keep its pipes open for minutes.
func (s shim) endLogger(container string) {
	for _, child := range children(s.pid) {
		process, err := watch(int(child))
		if err != nil {
			continue
		}
		if !s.isContainer(child) && containerOfLogger(child) == container {
			_ = process.signal(syscall.SIGTERM) // otherwise it ends with the pipes
		}
		process.Close()
	}
}

// containerOfLogger returns "" for a process that is no logger.
func containerOfLogger(pid uint32) string {
	text, _ := readKernelFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	_, last, _ := strings.Cut(strings.TrimSuffix(text, "\x00"), "\x00logger\x00")
	arg, _ := parseLoggerArg(last)
	return arg.id
}

// kill kills the shim, and waits for its end. Its loggers end with the output of their containers.
func (s shim) kill(ctx context.Context, cfg Config) error {
	process, err := watch(s.pid)
	if err == nil {
		defer process.Close()
	}
	if now, ok := shimAt(cfg, s.pid); !ok || now != s {
		return nil // it has ended
	}
	if err != nil {
		return err
	}

	if err := process.signal(syscall.SIGKILL); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cleanupTime)
	defer cancel()
	return process.Wait(ctx)
}

// bundleOf returns the bundle of a container, given its shim or its logger. These work in the bundle of the shim's first
// container, which may have been removed. An empty id stands for that one.
func bundleOf(pid int, id string) string {
	if id == "" {
		return fmt.Sprintf("/proc/%d/cwd", pid)
	}
	return fmt.Sprintf("/proc/%d/cwd/../%s", pid, id)
}
