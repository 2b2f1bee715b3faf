package checks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// flock returns a command that locks a file through a descriptor of the test. The test keeps the lock when the command has ended.
func flock(t *testing.T, path string) *exec.Cmd {
	if _, err := exec.LookPath("flock"); err != nil {
		t.Skip(err)
	}
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })

	cmd := exec.CommandContext(t.Context(), "flock", "3")
	cmd.ExtraFiles = []*os.File{file}
	return cmd
}

func TestAWaitForAFileLockNamesItsHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.lock")
	if err := flock(t, path).Run(); err != nil {
		t.Fatal(err)
	}
	old, next := newTalker(0), newTalker(0)
	old.Pod.Name, old.program.PID = "old-0", os.Getpid()
	reads(t, FileLocks([]Container{old.Container}, strconv.Itoa))

	waiter := flock(t, path)
	if err := waiter.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = waiter.Wait() }) // the context kills it
	next.program.PID = waiter.Process.Pid
	for locks := []byte(nil); !strings.Contains(string(locks), fmt.Sprintf("WRITE %d ", next.program.PID)); runtime.Gosched() {
		locks, _ = os.ReadFile("/proc/locks")
	}

	waits := fmt.Sprintf("container app is waiting for a lock on %q, which ", path)
	mentions(t, FileLocks([]Container{old.Container, next.Container}, strconv.Itoa), waits+"pod/old-0 holds", "spec.surge")
	mentions(t, FileLocks([]Container{next.Container}, strconv.Itoa), fmt.Sprintf("%sprocess %d of its machine holds", waits, os.Getpid()))

	old.Pod.Namespace = "other"
	mentions(t, FileLocks([]Container{old.Container, next.Container}, strconv.Itoa), waits+"a pod of another namespace")

	old.Pod = next.Pod // workers that take turns
	reads(t, FileLocks([]Container{old.Container, next.Container}, strconv.Itoa))
}
