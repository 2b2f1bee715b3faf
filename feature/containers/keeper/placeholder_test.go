package keeper

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// connection returns both ends of a connection to a keeper.
func connection(t *testing.T) (keeper, process *net.UnixConn) {
	t.Helper()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}

	var ends []*net.UnixConn
	for _, file := range openFiles(fds[:]) {
		conn, err := net.FileConn(file)
		file.Close()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		ends = append(ends, conn.(*net.UnixConn))
	}

	return ends[0], ends[1]
}

// Without a reminder, a placeholder that has missed SIGTERM waits forever.
func TestKeeperSendsAReminder(t *testing.T) {
	keeper, process := connection(t)
	untilAsked := func(asked context.Context) { <-asked.Done() }
	go serveJob(t.Context(), keeper, func(Job) (func(context.Context), error) { return untilAsked, nil })
	if err := send(process, Job{}, nil); err != nil {
		t.Fatal(err)
	}

	if line, err := bufio.NewReader(process).ReadString('\n'); line != reminder {
		t.Errorf("got %q, %v; want a reminder", line, err)
	}
}

func TestPlaceholderOutlivesAReminder(t *testing.T) {
	for sent, want := range map[string]int{reminder: 75, reminder + ended: 0} {
		cmd := exec.Command(shell, "-c", strings.NewReplacer("READY", "3", "DIED", againScript).Replace(script))
		cmd.Stdin, cmd.ExtraFiles = strings.NewReader(sent), []*os.File{discard(t)}
		if err := cmd.Run(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("after %q and the end of the connection: got %v, want exit code %d", sent, err, want)
		}
	}
}

func discard(t *testing.T) *os.File {
	t.Helper()
	file, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })

	return file
}
