package cli

import (
	"path/filepath"
	"testing"

	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestAMissingKeyIsCalledAFile(t *testing.T) {
	args := []string{"user", "add", "bob", "--role", "viewer", "--key", filepath.Join(t.TempDir(), "bob.pub")}
	execute(t, "", typed{args: args}).wantErr(t, exit.Error, "read the file: open")
}
