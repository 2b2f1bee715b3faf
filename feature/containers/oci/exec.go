package oci

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/pkg/cio"
	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/rootfs"
)

// ExecSpec describes a command to run in a running container.
type ExecSpec struct {
	// Args may be empty only in an idle container, whose own program runs then.
	Args []string
	// ReplacesLast, in an idle container, runs its own program with Args in place of the last word.
	ReplacesLast bool
	// TTY gives the command a terminal. All its output then goes to Stdout.
	TTY bool
	// Stdin may be nil. Its Read must return once the caller's session has ended.
	Stdin          io.Reader
	Stdout, Stderr io.Writer // nil drops the output
	// Resize delivers the terminal's size, at the start and after each change; may be nil.
	Resize <-chan TerminalSize
	// Signals delivers the names of signals for the command's process group; may be nil, and is never closed.
	Signals <-chan string
	// User, as USER or USER:GROUP, and WorkDir replace the container's. Env adds variables, as NAME=value. All are optional.
	User, WorkDir string
	Env           []string
}

// TerminalSize is a terminal's size in characters.
type TerminalSize struct{ Width, Height uint16 }

// ErrNotRunning means that the container does not run on this machine.
var ErrNotRunning = errors.New("the container is not running")

// outputPatience limits the wait for a command's output after its end, because a process
// that it left behind may keep the pipes open.
const outputPatience = 2 * time.Second

// Exec runs a command in a container's namespaces and limits, and returns its exit code. When ctx ends, it
// kills the command with all that it has started. One with a terminal that has got no signal is killed alone, which hangs up the
// terminal, so that `nohup` works. In a pod that its guard has frozen, it returns [ErrNotRunning].
func (r *Runtime) Exec(ctx context.Context, podID, container string, e ExecSpec) (uint32, error) {
	// The start would hang until the thaw or the kill.
	if readFreezes(deadlineFile(r.cfg.Namespace, podID)).IsFrozen() {
		return 0, fmt.Errorf("%w: its pod is frozen, since the lease has run out", ErrNotRunning)
	}

	inside := r.in(ctx)
	task, err := r.runningTask(inside, podID, container)
	if err == nil && (len(e.Args) == 0 || e.ReplacesLast) {
		e.Args, err = idleProgram(inside, task, e.Args)
	}
	if err != nil {
		return 0, err
	}
	return execIn(inside, r, task, "exec-"+strings.ToLower(rand.Text()), container, e)
}

// execIn is like [Runtime.Exec] for a container's task, in which no other process may have the ID. The context has the namespace.
func execIn(inside context.Context, r *Runtime, task containerd.Task, id, container string, e ExecSpec) (uint32, error) {
	spec, err := task.Spec(inside)
	if err == nil {
		spec.Process.Env, err = datadir.Expand(spec.Process.Env, spec.Annotations[envFileAnnotation])
	}
	if err != nil {
		return 0, r.execFailure(container, e, err)
	}
	if e.User != "" {
		groups := strings.Fields(spec.Annotations[groupsAnnotation])
		if spec.Process.User, err = rootfs.LookupUser(task.Pid(), e.User, groups); err != nil {
			return 0, r.execFailure(container, e, err)
		}
	}
	command := processSpec(spec.Process, e)
	if err := datadir.ExpandWords(command, spec.Annotations[envFileAnnotation]); err != nil {
		return 0, r.execFailure(container, e, err)
	}
	pipes, err := datadir.Of(r.cfg.Namespace).Pipes()
	if err != nil {
		return 0, r.execFailure(container, e, err)
	}
	stdin := newStdin(e.Stdin)
	process, err := task.Exec(inside, id, command, execIO(e, stdin, pipes))
	if err != nil {
		return 0, r.execFailure(container, e, err)
	}
	defer r.endExec(process)
	ended, err := process.Wait(inside)
	if err != nil {
		return 0, r.execFailure(container, e, err)
	}
	// The start can't be cancelled, because endExec must know whether there is a process to
	// kill.
	starting, cancel := context.WithTimeout(context.WithoutCancel(inside), cleanupTime)
	defer cancel()
	if err := process.Start(starting); err != nil {
		return 0, r.execFailure(container, e, err)
	}
	code, signalled, err := r.attend(inside, task, process, e, stdin, ended)
	if err != nil && (signalled || !e.TTY) {
		killSession(process.Pid(), task.Pid())
	}
	return code, err
}

// Signal sends a signal to a container's program, if it runs.
func (r *Runtime) Signal(ctx context.Context, podID, container, signal string) error {
	task, err := r.runningTask(r.in(ctx), podID, container)
	if err == nil {
		return kill(r.in(ctx), task, stopSignal(signal), false)
	}
	if errors.Is(err, ErrNotRunning) {
		return nil
	}
	return err
}

// runningTask returns the task of the running generation of a container.
func (r *Runtime) runningTask(ctx context.Context, podID, container string) (containerd.Task, error) {
	have, err := r.podRecords(ctx, podID)
	if err != nil {
		return nil, r.explain(err)
	}
	at := slices.IndexFunc(have, func(rec record) bool { return rec.Container == container && rec.Phase == phaseRunning })
	if at < 0 {
		return nil, fmt.Errorf("%w on this machine", ErrNotRunning) // the caller knows the pod's name
	}
	return r.task(ctx, have[at].ID)
}

// processSpec returns the spec of the container's own process with other arguments.
func processSpec(own *specs.Process, e ExecSpec) *specs.Process {
	process := *own
	process.Args = e.Args
	process.Terminal = e.TTY
	process.Cwd = cmp.Or(e.WorkDir, own.Cwd)
	process.Env = slices.Clone(own.Env)
	if e.TTY && !slices.ContainsFunc(own.Env, func(v string) bool { return strings.HasPrefix(v, "TERM=") }) {
		process.Env = append(process.Env, "TERM=xterm")
	}
	for _, variable := range e.Env {
		name, _, _ := strings.Cut(variable, "=")
		process.Env = slices.DeleteFunc(process.Env, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		process.Env = append(process.Env, variable)
	}
	return &process
}

// execIO connects the command's streams. A shim needs either all output streams or none, so
// unwanted output is discarded here.
func execIO(e ExecSpec, stdin *stdinReader, pipes string) cio.Creator {
	streams := cio.Streams{
		Terminal: e.TTY,
		Stdout:   cmp.Or[io.Writer](e.Stdout, io.Discard),
		Stderr:   cmp.Or[io.Writer](e.Stderr, io.Discard),
		FIFODir:  pipes,
	}
	if e.Stdin != nil {
		streams.Stdin = stdin
	}
	if e.TTY {
		streams.Stderr = nil
	}
	return cio.NewCreator(func(s *cio.Streams) { *s = streams })
}

// attend serves a started command until it ends, and returns its exit code, and whether it has got a signal.
func (r *Runtime) attend(
	ctx context.Context, task containerd.Task, process containerd.Process, e ExecSpec, stdin *stdinReader, ended <-chan containerd.ExitStatus,
) (code uint32, signalled bool, err error) {
	stdinEnded := stdin.ended
	for {
		select {
		case <-stdinEnded:
			stdinEnded = nil
			if err := process.CloseIO(ctx, containerd.WithStdinCloser); err != nil {
				r.cfg.Logger.Debug("can't close a command's input", "error", err)
			}
		case size, ok := <-e.Resize:
			if !ok {
				e.Resize = nil
			} else if err := process.Resize(ctx, uint32(size.Width), uint32(size.Height)); err != nil {
				r.cfg.Logger.Debug("can't resize a command's terminal", "error", err)
			}
		case name := <-e.Signals:
			signalled = true
			if err := signalGroup(ctx, process, task.Pid(), stopSignal(name)); err != nil {
				r.cfg.Logger.Debug("can't send a signal to a command", "error", err)
			}
		case exit := <-ended:
			if err := ctx.Err(); err != nil {
				return 0, signalled, err
			}
			if err := exit.Error(); err != nil {
				return 0, signalled, r.explain(fmt.Errorf("wait for a command: %w", err))
			}
			awaitOutput(process.IO())
			return exit.ExitCode(), signalled, nil
		}
	}
}

// awaitOutput waits until the command's output has been copied, but at most outputPatience.
func awaitOutput(streams cio.IO) {
	copied := make(chan struct{})
	go func() { streams.Wait(); close(copied) }()
	select {
	case <-copied:
	case <-time.After(outputPatience):
	}
}

// endExec kills the command if it still runs, and removes it from its task.
func (r *Runtime) endExec(process containerd.Process) {
	ctx, cancel := context.WithTimeout(r.in(context.Background()), cleanupTime)
	defer cancel()
	if _, err := process.Delete(ctx, containerd.WithProcessKill); err != nil {
		r.cfg.Logger.Debug("can't remove an ended command", "error", err)
	}
}

func (r *Runtime) execFailure(container string, e ExecSpec, err error) error {
	return r.explain(fmt.Errorf("run %s in container %s: %w", e.Args[0], container, err))
}

// stdinReader signals the end of its reader, so that attend can close the command's input.
type stdinReader struct {
	r     io.Reader
	once  sync.Once
	ended chan struct{}
}

func newStdin(r io.Reader) *stdinReader { return &stdinReader{r: r, ended: make(chan struct{})} }

// Read implements io.Reader.
func (s *stdinReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if err != nil {
		s.once.Do(func() { close(s.ended) })
	}
	return n, err
}
