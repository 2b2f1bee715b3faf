package remote

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/internal/claims"
)

// The host has Docker's containerd and runc, and restic. Its apt-get only prints its arguments.
func TestOnlyMissingPackagesAreInstalled(t *testing.T) {
	path := t.TempDir()
	for _, program := range []string{"apt-get", "containerd", "runc", "restic"} {
		if err := os.WriteFile(filepath.Join(path, program), []byte("#!/bin/sh\necho \"$*\"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	for need, want := range map[claims.Need]string{
		claims.Depends:    "nftables iproute2 conntrack ca-certificates",
		claims.Recommends: "openssh-client xfsprogs",
	} {
		cmd := exec.Command("/bin/sh", "-ec", installScript(need))
		cmd.Env = []string{"PATH=" + path}
		out, err := cmd.CombinedOutput()
		if err != nil || !strings.HasSuffix(string(out), "--no-install-recommends "+want+"\n") {
			t.Errorf("%s: apt-get was called with %q, %v; want it to install %s", need, out, err, want)
		}
	}
}
