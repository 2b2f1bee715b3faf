package oci

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

// SupervisorConfig configures a [Supervisor].
type SupervisorConfig struct {
	// Logger is required.
	Logger *slog.Logger
	// Dir holds containerd's root, state, configuration, socket and log. Required;
	// absolute, and short enough for a socket's path (107 bytes).
	Dir string
	// Binary is containerd's program. The default is the one in PATH.
	Binary string
}

func (c SupervisorConfig) validate() error {
	const longest = 107 - len("/containerd.sock.ttrpc")
	switch {
	case c.Logger == nil:
		return errors.New("supervise containerd: SupervisorConfig.Logger is missing")
	case !filepath.IsAbs(c.Dir):
		return fmt.Errorf("supervise containerd: the directory %q must be an absolute path", c.Dir)
	case len(c.Dir) > longest:
		return fmt.Errorf("supervise containerd: the path %s is longer than the %d bytes that leave room for a socket's name; choose a shorter data directory", c.Dir, longest)
	}
	return nil
}

// Supervisor keeps the peer's own containerd running. It leaves containerd running when Run
// returns; see the package comment for the reason.
type Supervisor struct {
	cfg   SupervisorConfig
	ready chan struct{}
	once  sync.Once // closes ready
}

// NewSupervisor returns a supervisor, or an error if cfg is invalid. It starts nothing.
func NewSupervisor(cfg SupervisorConfig) (*Supervisor, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Binary == "" {
		cfg.Binary = "containerd"
	}
	return &Supervisor{cfg: cfg, ready: make(chan struct{})}, nil
}

// Socket returns the path of the supervised containerd's socket.
func (s *Supervisor) Socket() string { return filepath.Join(s.cfg.Dir, "containerd.sock") }

// HasRun reports whether a containerd was supervised in this directory before. In that case
// a peer continues to use it, even if the system now has its own, because the containers
// are there.
func (s *Supervisor) HasRun() bool {
	_, err := os.Stat(s.rootPath())
	return err == nil
}

// Ready is closed once containerd has answered for the first time.
func (s *Supervisor) Ready() <-chan struct{} { return s.ready }

// String returns the name of the task.
func (s *Supervisor) String() string { return "containerd supervisor" }

// Run adopts the containerd that an earlier peer started, or starts a new one. It restarts
// containerd with backoff whenever it ends. It returns nil when ctx ends, and leaves
// containerd running.
func (s *Supervisor) Run(ctx context.Context) error {
	if err := s.prepare(); err != nil {
		return err
	}
	var restarts restarts
	for ctx.Err() == nil {
		began := time.Now()
		err := s.watchOne(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, exec.ErrNotFound) {
			return fmt.Errorf("start containerd: %w; install the package containerd", err)
		}
		wait := restarts.next(time.Since(began))
		s.cfg.Logger.Warn("containerd exited; restarting it", "after", wait, "error", err)
		syncs.After(ctx, wait)
	}
	return nil
}

// Start starts containerd, waits until it answers, and leaves it running. It is for work
// without a peer; a peer calls Run.
func (s *Supervisor) Start(ctx context.Context) error {
	once := &Supervisor{cfg: s.cfg, ready: make(chan struct{})}
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1) // capacity 1, since nothing may receive the result
	go func() { ended <- once.Run(running) }()
	select {
	case <-once.Ready():
		cancel()
		return <-ended
	case err := <-ended:
		return errors.Join(err, ctx.Err())
	}
}

// watchOne adopts or starts a containerd, and returns when it has ended or ctx ends.
func (s *Supervisor) watchOne(ctx context.Context) error {
	process, err := s.adopt()
	if err != nil {
		if process, err = s.start(); err != nil {
			return err
		}
	}
	defer process.Close()
	alive, cancel := context.WithCancel(ctx)
	defer cancel()
	served := make(chan struct{})
	go func() {
		defer close(served)
		s.awaitService(alive)
	}()
	err = process.Wait(ctx)
	cancel()
	<-served
	return err
}

// awaitService closes ready once containerd answers.
func (s *Supervisor) awaitService(ctx context.Context) {
	for ctx.Err() == nil {
		if Answers(ctx, s.Socket()) {
			s.once.Do(func() { close(s.ready) })
			return
		}
		syncs.After(ctx, 20*time.Millisecond)
	}
}

// start runs a new containerd in its own session.
func (s *Supervisor) start() (*watched, error) {
	out, err := os.OpenFile(s.logPath(), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open containerd's log: %w", err)
	}
	defer out.Close()
	cmd := exec.Command(s.cfg.Binary, "--config", s.configPath())
	cmd.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+datadir.Memory()) // or the shims write the variables of each exec to /tmp
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", s.cfg.Binary, err)
	}
	process, err := watch(cmd.Process.Pid)
	if err != nil {
		return nil, errors.Join(err, cmd.Process.Kill())
	}
	process.child = cmd
	if err := os.WriteFile(s.pidPath(), []byte(strconv.Itoa(cmd.Process.Pid)), 0o600); err != nil {
		return nil, errors.Join(fmt.Errorf("record containerd's process: %w", err), cmd.Process.Kill())
	}
	return process, nil
}

// Stop ends the supervised containerd, when a machine leaves the cluster or a lab is removed.
// Containers would keep running, so remove them first. Run must have returned, or it would start
// containerd again.
func (s *Supervisor) Stop(ctx context.Context) error {
	process, err := s.adopt()
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrProcessDone) {
		return nil
	}
	if err != nil {
		return err
	}
	defer process.Close()
	if err := process.signal(syscall.SIGTERM); err != nil {
		return fmt.Errorf("stop containerd: %w", err)
	}
	patient, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if process.Wait(patient); patient.Err() != nil {
		if err := process.signal(syscall.SIGKILL); err != nil {
			return fmt.Errorf("kill containerd: %w", err)
		}
		process.Wait(ctx)
	}
	return os.Remove(s.pidPath())
}

// restarts counts the short runs in a row, of containerd or of a subscription to its events.
type restarts struct{ failures int }

// next returns the pause after a run. It doubles from 250 ms to 30 s, and starts again after a run of at least a minute.
func (r *restarts) next(lived time.Duration) time.Duration {
	if lived >= time.Minute {
		r.failures = 0
	}
	r.failures++
	return retry.Delay(250*time.Millisecond, 30*time.Second, r.failures)
}
