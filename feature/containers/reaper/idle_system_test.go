//go:build system

package reaper

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// startIdle starts an idle reaper in a PID namespace of its own, and returns when it receives signals.
func startIdle(t *testing.T) *exec.Cmd {
	t.Helper()
	file := t.TempDir() + "/reaper"
	if err := Install(file); err != nil {
		t.Fatal(err)
	}

	idle := exec.CommandContext(t.Context(), file, "reaper", "idle")
	idle.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if err := idle.Start(); err != nil {
		t.Skipf("can't start a process in a PID namespace: %v", err)
	}

	for ; ; runtime.Gosched() {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", idle.Process.Pid))
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(status, []byte("SigBlk:\tffff")) {
			return idle
		}
	}
}

func TestTheCommandOfAnIdleContainerGetsTheStopSignalAndTimeToEnd(t *testing.T) {
	if _, err := exec.LookPath("nsenter"); err != nil {
		t.Skip("nsenter is not installed (Debian: util-linux)")
	}
	idle := startIdle(t)

	// Like that of an exec, the command's parent is outside of the namespace.
	const script = `trap 'echo stopping; read line; echo $line; exit 3' TERM; echo running; read line`
	command := exec.CommandContext(t.Context(), "nsenter", "--pid", "--target", fmt.Sprint(idle.Process.Pid), "sh", "-c", script)
	input, _ := command.StdinPipe() // Start reports a lack of descriptors too
	pipe, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	output := bufio.NewReader(pipe)
	expect := func(want string) {
		t.Helper()
		if got, err := output.ReadString('\n'); got != want {
			t.Fatalf("the command prints %q and %v, want %q", got, err, want)
		}
	}

	expect("running\n")
	if err := idle.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	expect("stopping\n")
	_, _ = io.WriteString(input, "saved\n") // if it was killed, the next line fails
	expect("saved\n")

	if got := fmt.Sprint(command.Wait(), ", ", idle.Wait()); got != "exit status 3, <nil>" {
		t.Errorf("the command and the container end with %s, want 3 and no error", got)
	}
}
