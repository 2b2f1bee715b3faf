package files

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	file := filepath.Join(t.TempDir(), "app.lock")
	if err := flock(t, file).Run(); err != nil {
		t.Fatal(err)
	}
	waiter := flock(t, file)
	if err := waiter.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = waiter.Wait() }) // the context kills it

	var waits []LockWait
	for len(waits) == 0 {
		waits = slices.DeleteFunc(LockWaits(), func(w LockWait) bool { return w.Waiter != waiter.Process.Pid })
	}
	if w := waits[0]; w.Path() != file || w.Holder() != os.Getpid() {
		t.Errorf("process %d holds %q", w.Holder(), w.Path())
	}
}
