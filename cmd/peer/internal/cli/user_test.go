package cli

import (
	"path/filepath"
	"testing"
)

func TestAMissingKeyIsCalledAFile(t *testing.T) {
	args := []string{"user", "add", "bob", "--role", "viewer", "--key", filepath.Join(t.TempDir(), "bob.pub")}
	execute(t, "", typed{args: args}).wantErr(t, exitError, "read the file: open")
}
