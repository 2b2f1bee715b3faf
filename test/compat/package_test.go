package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestThePackageDoesNotUpgradeAServiceWithARemovedFlag(t *testing.T) {
	for flag, refused := range map[string]bool{"--registry-auth=/root/auth.json": true, "--name=m1": false} {
		root := t.TempDir()
		dir := filepath.Join(root, "etc/systemd/system/starling.service.d")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		unit := "[Service]\nExecStart=/usr/bin/peer up \"" + flag + "\"\n"
		if err := os.WriteFile(filepath.Join(dir, "install.conf"), []byte(unit), 0o644); err != nil {
			t.Fatal(err)
		}

		script := exec.CommandContext(t.Context(), "sh", "../../scripts/deb/preinst", "upgrade", "0.4.0")
		script.Env = append(os.Environ(), "DPKG_ROOT="+root)
		said, err := script.CombinedOutput()
		if (err != nil) != refused || strings.Contains(string(said), "Remove it") != refused {
			t.Errorf("with %s: got %q, %v; want a refusal: %t", flag, said, err, refused)
		}
	}
}
