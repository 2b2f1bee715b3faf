package cli

import (
	"os"
	"testing"
)

func TestRegistryAuthIsAFlagOfPeers(t *testing.T) {
	root := rootCommand(quiet(os.Getenv))
	for _, name := range []string{"up", "join"} {
		cmd, _, _ := root.Find([]string{name})
		if f := cmd.Flag("registry-auth"); f == nil || !f.Hidden {
			t.Errorf("peer %s --registry-auth is %+v", name, f)
		}
	}
}
