package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/netstack/linux"
)

// spawn starts the peer of machine n in its network namespace.
func (l *Lab) spawn(n int, args []string) error {
	if err := os.MkdirAll(l.nodeDir(n), 0o700); err != nil {
		return fmt.Errorf("make the directory of %s: %w", Name(n), err)
	}
	// Each machine has its own link to the program, which an upgrade replaces with a file.
	program := filepath.Join(l.nodeDir(n), "peer")
	if _, err := os.Readlink(program); err == nil {
		os.Remove(program)
	}
	if err := os.Symlink(l.cfg.Program, program); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	cmd := exec.Command(program, append(args, l.flags(n)...)...)
	return l.peer(n).start(cmd, func() error { return l.lan.Within(n, cmd.Start) })
}

func (l *Lab) flags(n int) []string {
	flags := []string{
		"--data=" + l.dataDir(n), "--listen-socket=" + l.Socket(n), "--name=" + Name(n),
		"--scope=" + l.Namespace(n), "--containerd=" + l.state.Socket,
		"--machine-id=lab-" + l.cfg.Name + "-" + strconv.Itoa(n),
	}
	if v := nth(l.state.CPU, n); v != "" {
		flags = append(flags, "--cpu="+v)
	}
	if v := nth(l.state.Memory, n); v != "" {
		flags = append(flags, "--memory="+v)
	}
	return append(flags, "--wireguard="+strconv.FormatBool(l.state.WireGuard)) // the same on every kernel
}

// nth returns the value for machine n. The last value also applies to all further machines.
func nth(values []string, n int) string {
	if len(values) == 0 {
		return ""
	}
	return values[min(n, len(values))-1]
}

// peer returns the process of machine n's peer.
func (l *Lab) peer(n int) process {
	return process{name: Name(n), pidFile: filepath.Join(l.nodeDir(n), "pid"), log: l.Log(n), mark: "--data=" + l.dataDir(n)}
}

// PID returns the process ID of machine n's peer, or 0 if the peer isn't running.
func (l *Lab) PID(n int) int {
	if pid, ok := l.peer(n).running(); ok {
		return pid
	}
	return 0
}

// stop stops machine n's peer with SIGTERM, or with SIGKILL if that fails.
func (l *Lab) stop(n int) error {
	if err := l.peer(n).signal(unix.SIGTERM, 10*time.Second); err == nil {
		return nil
	}
	return l.peer(n).signal(unix.SIGKILL, 10*time.Second)
}

// KillPeer kills machine n's peer with SIGKILL. Its pods keep running.
func (l *Lab) KillPeer(n int) error {
	if err := l.Check(n); err != nil {
		return err
	}
	return l.peer(n).signal(unix.SIGKILL, 10*time.Second)
}

// Stop stops machine n's peer with SIGTERM. Its pods keep running.
func (l *Lab) Stop(n int) error {
	if err := l.Check(n); err != nil {
		return err
	}
	return l.peer(n).signal(unix.SIGTERM, 30*time.Second)
}

// Kill cuts the power of machine n: its link, peer and containers end at once, and its volumes are unmounted. If it
// has a disk of its own, all data that was not synced is lost.
func (l *Lab) Kill(ctx context.Context, n int) error {
	if err := l.Check(n); err != nil {
		return err
	}
	defer sites.Stop(sites.Socket(l.Socket(n)))
	return errors.Join(
		l.lan.LinkDown(n),
		l.peer(n).signal(unix.SIGKILL, 10*time.Second),
		oci.ResumeAll(l.Namespace(n)),
		containerd{}.kill(ctx, l.state.Socket, l.Namespace(n)),
		datadir.Of(l.Namespace(n)).Remove(),
		shares.Of(l.Namespace(n)).Purge(),
		l.powerOffDisk(n),
	)
}

// Start boots machine n again.
func (l *Lab) Start(ctx context.Context, n int) error {
	if err := l.Check(n); err != nil {
		return err
	}
	if err := l.lan.LinkUp(n); err != nil {
		return err
	}
	return l.bring(ctx, n)
}

// lastLines returns the end of machine n's log.
func (l *Lab) lastLines(n int) string {
	raw, err := os.ReadFile(filepath.Join(l.nodeDir(n), "peer.log"))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
	return strings.Join(lines[max(0, len(lines)-15):], "\n")
}

// Log returns the path of machine n's log.
func (l *Lab) Log(n int) string { return filepath.Join(l.nodeDir(n), "peer.log") }

// highest returns the highest number of a machine that has a directory.
func (l *Lab) highest() int {
	most := 0
	entries, err := os.ReadDir(l.dir())
	if err != nil {
		return 0
	}
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			most = max(most, n)
		}
	}
	return most
}

// removePodNamespaces removes the network namespaces of the lab's pods.
func (l *Lab) removePodNamespaces() error {
	found, err := filepath.Glob(filepath.Join(linux.DefaultNamespaces, "starling.starling-"+l.cfg.Name+"-*"))
	if err != nil {
		return err
	}
	var errs []error
	for _, path := range found {
		errs = append(errs, linux.RemoveNamespace(path))
	}
	return errors.Join(errs...)
}
