package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/internal/syncs"
)

// roleEnv tells a process its part in an upgrade. All parts have the arguments of the original peer.
const roleEnv = "STARLING_UPGRADE"

const (
	roleSupervisor = "supervisor" // the old program, which watches the probation
	roleProbation  = "trial"      // the new program, as its child
	roleRestarted  = "restarted"  // either program, after the probation
)

// Process is the peer's process. It keeps its ID during an upgrade, so that no service manager has to take part.
type Process struct {
	program string // the file by which it was started, which may be a symbolic link
	role    string
}

// Current returns this process. Call it once, before any child process is started.
func Current() Process {
	p := Process{role: os.Getenv(roleEnv)}
	os.Unsetenv(roleEnv)
	var err error
	if p.program, err = exec.LookPath(os.Args[0]); err != nil {
		p.program, _ = os.Executable() // if this fails too, so does an upgrade
	}
	return p
}

// Restarted reports whether an upgrade has started this program.
func (p Process) Restarted() bool { return p.role != "" }

// candidate returns the file of the new program.
func (p Process) candidate() string { return p.program + ".new" }

// Run runs the peer, or the probation that it has prepared. data is the peer's data directory, and socket its socket.
func (p Process) Run(ctx context.Context, data, socket string, log *slog.Logger, peer func() error) error {
	reapChildren()
	if p.role != roleSupervisor {
		err := peer()
		if errors.Is(err, ErrProbation) && ctx.Err() == nil {
			return p.become(roleSupervisor)
		}
		return err
	}
	s := load(data)
	log.Info("trying a new version", "from", s.From, "to", s.To)
	err := p.try(ctx, s, client.New(socket))
	if err == nil {
		err = errors.Join(os.Rename(p.candidate(), p.program), fsync.Dir(filepath.Dir(p.program)))
	}
	_ = os.Remove(p.candidate())
	if ctx.Err() != nil {
		return nil // the next start sees which program it is
	}
	s = s.ended(err)
	log.Info("the upgrade has ended", "to", s.To, "result", s.Phase, "error", errors.Join(err, s.save(data)))
	return p.become(roleRestarted)
}

func (p Process) become(role string) error {
	return fmt.Errorf("start %s again: %w", p.program, syscall.Exec(p.program, os.Args, append(os.Environ(), roleEnv+"="+role)))
}

// reapChildren waits for the child processes of this process's previous program, so that they don't stay as zombies.
func reapChildren() {
	list, _ := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/children", os.Getpid()))
	for _, word := range strings.Fields(string(list)) {
		pid, _ := strconv.Atoi(word)
		if child, err := os.FindProcess(pid); err == nil {
			go child.Wait()
		}
	}
}

// stopTime is how long the new peer has to stop before it is killed.
const stopTime = 3 * time.Second

// try runs the candidate until it has passed or failed its check.
func (p Process) try(ctx context.Context, s state, peer *client.Client) error {
	runtime.LockOSThread() // the kernel sends Pdeathsig when this thread ends
	defer runtime.UnlockOSThread()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	cmd := exec.CommandContext(ctx, p.candidate())
	cmd.Args, cmd.Env, cmd.Stdout, cmd.Stderr = os.Args, append(os.Environ(), roleEnv+"="+roleProbation), os.Stdout, os.Stderr
	cmd.SysProcAttr = endsWithParent()
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopTime
	if err := cmd.Start(); err != nil {
		return err
	}
	verdict := make(chan error)
	go func() {
		err := watch(ctx, s, peer.Health)
		end(nil)
		verdict <- err
	}()
	_ = cmd.Wait()
	end(fmt.Errorf("the new peer ended (%s); its log says why", cmd.ProcessState))
	return <-verdict
}

// watch returns nil once the machine has been as healthy as before for s.Check. It fails when the machine has been
// worse for s.Timeout in all.
func watch(ctx context.Context, s state, health func(context.Context, *apiv1.HealthRequest) (*apiv1.HealthResponse, error)) error {
	var healthy, unhealthy time.Duration
	var last error
	for healthy < max(s.Check, interval) {
		began := time.Now()
		if !syncs.After(ctx, interval) {
			return context.Cause(ctx)
		}
		call, cancel := context.WithTimeout(ctx, max(s.Timeout-unhealthy, time.Second))
		now, err := health(call, &apiv1.HealthRequest{})
		cancel()
		final := false
		if err != nil {
			last = errors.New("the new peer does not answer")
		} else {
			final, last = worse(s.Before, now)
		}
		if last == nil {
			healthy += time.Since(began)
		} else if unhealthy += time.Since(began); final || unhealthy >= s.Timeout {
			return cmp.Or(context.Cause(ctx), last)
		}
	}
	return nil
}
