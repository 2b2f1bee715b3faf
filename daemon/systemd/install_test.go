package systemd

import (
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
