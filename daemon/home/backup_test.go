package home

import (
	"io"
	"os"
	"strings"
	"testing"
)

func TestBackupLeavesNoClearTextOnDisk(t *testing.T) {
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var got strings.Builder
	err = spool(&got, f, func(w io.Writer) error { _, err := io.WriteString(w, "hunter2"); return err })
	if disk, _ := os.ReadFile(f.Name()); err != nil || got.String() != "hunter2" || strings.Contains(string(disk), "hunter2") {
		t.Errorf("the reader got %q, and the disk %q: %v", &got, disk, err)
	}
}
