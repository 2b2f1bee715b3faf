// Package reaper is the first process of containers that ask for one. It passes signals to the program, collects
// orphans, and holds the program's standard input or terminal.
//
// containerd's own terminal is of no use: with it, the logger starts too late to add secrets to the environment.
package reaper

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/host"
)

// Run implements `peer reaper STDIN PROGRAM [ARG...]`. It exits as the program does, and returns only if that can't start.
func Run(args []string) error {
	if len(args) < 2 {
		return errors.New("the container has no command")
	}
	cmd := exec.Command(args[1], args[2:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	var terminal *os.File
	var err error
	switch args[0] {
	case host.StdinOpen:
		_, err = cmd.StdinPipe()
	case host.StdinTerminal:
		terminal, err = attachTerminal(cmd)
	}
	signals := make(chan os.Signal, 64) // one of each
	signal.Notify(signals)
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start the container's program: %w", err)
	}
	go func() {
		for s := range signals {
			if s != unix.SIGCHLD && s != unix.SIGURG { // Go's runtime sends itself the second
				_ = cmd.Process.Signal(s) // it may have ended
			}
		}
	}()
	if terminal == nil {
		os.Exit(reap(cmd.Process.Pid))
	}
	copied := make(chan struct{})
	go func() { _, _ = io.Copy(os.Stdout, terminal); close(copied) }()
	code := reap(cmd.Process.Pid)
	cmd.Stdin.(*os.File).Close()
	select {
	case <-copied:
	case <-time.After(5 * time.Second): // an orphan keeps the terminal open
	}
	os.Exit(code)
	return nil
}

// reap collects processes until one of them is the program, and returns its exit code.
func reap(program int) int {
	var status unix.WaitStatus
	for pid := 0; pid != program; {
		pid, _ = unix.Wait4(-1, &status, 0, nil) // only a signal makes it fail
	}
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// attachTerminal gives a command a new terminal, and returns its other end.
func attachTerminal(cmd *exec.Cmd) (*os.File, error) {
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	mode, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}
	mode.Oflag &^= unix.ONLCR // the log needs no carriage returns
	n, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	err = errors.Join(err, unix.IoctlSetTermios(fd, unix.TCSETS, mode), unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	own, failed := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = own, own, own, append([]string{"TERM=xterm"}, os.Environ()...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	return os.NewFile(uintptr(fd), "terminal"), errors.Join(err, failed)
}
