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

// A peer that leaves must not stop the service of another peer on the same computer.
func TestServiceBelongsToADataDirectory(t *testing.T) {
	for _, tt := range []struct {
		flags, data string
		want        bool
	}{
		{"", "/var/lib/starling", true},
		{"", "/srv/other", false},
		{` "--data=/srv/other"`, "/srv/other", true},
		{` "--data=/srv/other"`, "/srv", false},
		{` "--data=/srv/other"`, "/var/lib/starling", false},
	} {
		if got := runsOn("ExecStart=/usr/local/bin/peer up"+tt.flags, tt.data); got != tt.want {
			t.Errorf("flags %q, data %s: %v", tt.flags, tt.data, got)
		}
	}
}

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

func TestUnitFitsInstall(t *testing.T) {
	plain, _, _ := strings.Cut(unit, sandboxMark)
	for _, want := range []string{"ConditionPathExists=" + dropIn, "ExecStart=" + packagedProgram, "WantedBy=", "KillMode=process"} {
		if !strings.Contains(plain, want) {
			t.Errorf("the unit lacks %s before its sandbox", want)
		}
	}
	if found := regexp.MustCompile(`(?m)^(Capability|SystemCall|Restrict|Protect|Private|Device).*`).FindString(plain); found != "" {
		t.Errorf("the peer's own containerd would inherit %s", found)
	}
}

// A restart of systemd-networkd would drop addresses that were added by hand.
func TestNetworkdIsNotRestarted(t *testing.T) {
	root := t.TempDir()
	if err := write(root+"/run/systemd/netif/state", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", root) // any call of systemctl fails

	var out strings.Builder
	if err := setUpNetworkd(&out, root); err != nil || !strings.Contains(out.String(), "from its next start") {
		t.Errorf("%v; it said %q", err, &out)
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

// The step that loads the AppArmor profile may fail, so systemd would hide a wrong path.
func TestUnitRunsOnlyTheInstalledProgram(t *testing.T) {
	text := unitFor(localProgram)
	if strings.Contains(text, packagedProgram) || !strings.Contains(text, "\nExecStartPre=-+"+localProgram+" load-apparmor\n") {
		t.Errorf("the unit does not load the profile with %s:\n%s", localProgram, text)
	}
}

// A peer that can't write the cgroups of its pods can neither limit nor pause them.
func TestServiceMayWriteTheCgroupsOfItsScope(t *testing.T) {
	if want := "\nReadWritePaths=-/sys/fs/cgroup/" + daemon.DefaultNamespace + "\n"; !strings.Contains(unit, want) {
		t.Errorf("the unit lacks %q", want)
	}

	for flags, want := range map[string]bool{"": false, "--name=scope": false, "--scope=other": true, "--router --scope other": true} {
		text := string(command(localProgram, daemon.DefaultData, strings.Fields(flags)))
		if got := strings.HasSuffix(text, "\nProtectControlGroups=no\n"); got != want {
			t.Errorf("with the flags %q, all cgroups are writable: %v, want %v", flags, got, want)
		}
	}
}
