//go:build system

package systemd

import (
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"starling.dev/starling/daemon"
)

// Without its disk, a peer would find no data, and create a new cluster.
func TestServiceWaitsForTheDiskOfItsData(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not installed (Debian: systemd)")
	}

	for _, data := range []string{daemon.DefaultData, "/srv/100% $data"} {
		path := filepath.Join(t.TempDir(), service)
		err := errors.Join(write(path, []byte(unit), 0o644), write(path+".d/install.conf", command("/bin/true", data, nil), 0o644))
		if err != nil {
			t.Fatal(err)
		}

		verify := exec.Command("systemd-analyze", "verify", "--man=no", path)
		verify.Env = append(verify.Environ(), "SYSTEMD_LOG_LEVEL=debug") // prints the unit as systemd has read it
		if out, err := verify.CombinedOutput(); !strings.Contains(string(out), "RequiresMountsFor: "+data+" ") {
			t.Errorf("the service does not wait for %s: %v\n%s", data, err, regexp.MustCompile(`RequiresMountsFor.*`).FindAll(out, -1))
		}
	}
}

func TestExposureIsAtMostFive(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not installed (Debian: systemd)")
	}
	out, err := exec.Command("systemd-analyze", "security", "--offline=true", "--threshold=50", "./"+service).CombinedOutput()
	if err != nil || strings.Contains(string(out), "ignoring") {
		t.Errorf("%v\n%s", err, out)
	}
}

// With its files in /tmp, exec would fail on a full disk.
func TestContainerdKeepsTheFilesOfExecInMemory(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not installed (Debian: systemd)")
	}
	root := t.TempDir()
	path := strings.TrimSuffix(filepath.Dir(root+containerdConf), ".d")
	var said strings.Builder
	err := write(path, []byte("[Service]\nExecStart=/bin/true\n"), 0o644)
	err = errors.Join(err, setUpContainerd(&said, root), setUpContainerd(&said, root))
	if err != nil || strings.Count(said.String(), "next start") != 1 {
		t.Fatalf("%v; it said %q", err, &said)
	}

	verify := exec.Command("systemd-analyze", "verify", "--man=no", path)
	verify.Env = append(verify.Environ(), "SYSTEMD_LOG_LEVEL=debug") // prints the unit as systemd has read it
	if out, err := verify.CombinedOutput(); !strings.Contains(string(out), "Environment: XDG_RUNTIME_DIR=/run") {
		t.Errorf("systemd does not pass the variable: %v", err)
	}
}
