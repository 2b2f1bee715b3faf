package lab

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// process is a program of the lab that outlives the command that started it.
type process struct {
	name    string // for messages
	pidFile string
	log     string // path of the file that gets its output
	mark    string // a part of its command line that no other process has
}

// start prepares cmd to run in its own session, and calls launch to start it.
func (p process) start(cmd *exec.Cmd, launch func() error) error {
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("open the log of %s: %w", p.name, err)
	}
	defer log.Close()

	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := launch(); err != nil {
		return fmt.Errorf("start %s: %w", p.name, err)
	}
	pid := cmd.Process.Pid
	go cmd.Wait() // reap the child if it ends before this process
	return os.WriteFile(p.pidFile, []byte(strconv.Itoa(pid)), 0o600)
}

// running returns the process ID. It ignores the ID if another program has it by now.
func (p process) running() (pid int, ok bool) {
	raw, err := os.ReadFile(p.pidFile)
	if err != nil {
		return 0, false
	}
	pid, err = strconv.Atoi(strings.TrimSpace(string(raw)))
	if err != nil {
		return 0, false
	}
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err == nil && len(line) == 0 {
		return pid, beginning(pid)
	}
	return pid, err == nil && bytes.Contains(line, []byte(p.mark))
}

// beginning reports whether a process without a command line is still in execve. A process that has ended has
// no command line either.
func beginning(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State != "Z" && stat.State != "X"
}

// signal sends a signal to the process and waits until it has ended.
func (p process) signal(sig syscall.Signal, patience time.Duration) error {
	pid, ok := p.running()
	if !ok {
		return nil
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil // it has just ended
	}
	defer unix.Close(fd)
	if err := unix.PidfdSendSignal(fd, sig, nil, 0); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("send %v to %s (pid %d): %w", sig, p.name, pid, err)
	}
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for {
		ready, err := unix.Poll(polled, int(patience.Milliseconds()))
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if ready == 0 {
			return fmt.Errorf("%s (pid %d) did not end within %s of %v", p.name, pid, patience, sig)
		}
		return err
	}
}
