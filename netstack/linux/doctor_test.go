package linux_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/netstack/linux"
)

// TestSetUpNetworkd shows that the setting is written once, and that only a running networkd must
// be restarted.
func TestSetUpNetworkd(t *testing.T) {
	root := t.TempDir()
	check(t, os.MkdirAll(root+"/run/systemd/netif", 0o755))
	for _, want := range []bool{false, false} {
		if restart, err := linux.SetUpNetworkd(root); err != nil || restart != want {
			t.Errorf("without networkd: restart %v, %v", restart, err)
		}
	}
	check(t, os.WriteFile(root+"/run/systemd/netif/state", nil, 0o644))
	file := root + "/etc/systemd/networkd.conf.d/starling.conf"
	check(t, os.WriteFile(file, []byte("# old"), 0o644))
	for _, want := range []bool{true, false} {
		if restart, err := linux.SetUpNetworkd(root); err != nil || restart != want {
			t.Errorf("with networkd: restart %v, %v, want %v", restart, err, want)
		}
	}
	if raw, err := os.ReadFile(file); err != nil || !strings.Contains(string(raw), "[Network]\nManageForeignRoutes=no\n") {
		t.Errorf("the file holds %q, %v", raw, err)
	}
	check(t, linux.ResetNetworkd(root))
	if _, err := os.Stat(filepath.Dir(file)); err == nil {
		t.Errorf("%s is left", filepath.Dir(file))
	}
}
