package systemd

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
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
