package cluster

import (
	"bytes"
	"io"
	"os"
	"testing"

	"starling.dev/starling/backup"
)

func TestARestoreWarnsOfAnotherVersion(t *testing.T) {
	file, err := os.ReadFile("../../../../../daemon/internal/home/testdata/v0.1.0/backup.gz")
	if err != nil {
		t.Fatal(err)
	}

	for own, want := range map[string]bool{backup.VersionOf(bytes.NewReader(file)): false, "0.0.9": true} {
		warned := false
		passed, err := io.ReadAll(noteVersion(bytes.NewReader(file), own, func(string, ...any) { warned = true }))
		if err != nil || warned != want || !bytes.Equal(passed, file) {
			t.Errorf("version %s: warned %t, and passed on %d of %d bytes: %v", own, warned, len(passed), len(file), err)
		}
	}
}
