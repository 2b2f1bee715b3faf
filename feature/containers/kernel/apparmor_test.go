package kernel

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"

	kernel "github.com/containerd/containerd/v2/pkg/apparmor"
)

// A container can't start with a profile that the kernel lacks. The test holds on machines with and without AppArmor.
func TestProfileIsLoadedOrTheLogSaysWhyNot(t *testing.T) {
	var log bytes.Buffer
	l := NewAppArmorLoader(slog.New(slog.NewTextHandler(&log, nil)))

	name := l.Profile()
	if again := l.Profile(); again != name {
		t.Errorf("the profile is %q, and then %q", name, again)
	}
	if lines := strings.Count(log.String(), "\n"); lines != 1 {
		t.Errorf("the log has %d lines, want 1:\n%s", lines, &log)
	}

	if name != "" {
		loaded, err := os.ReadFile("/sys/kernel/security/apparmor/profiles")
		if !strings.Contains(string(loaded), name+" (enforce)") || l.Failed() != nil {
			t.Errorf("the kernel does not enforce %s: %v, %v\n%s", name, err, l.Failed(), loaded)
		}
		return
	}
	if !strings.Contains(log.String(), "no AppArmor profile") {
		t.Errorf("the log does not say that there is no profile:\n%s", &log)
	}
	if (l.Failed() != nil) != kernel.HostSupports() {
		t.Errorf("the failure is %v, though the machine's support for AppArmor is %v", l.Failed(), kernel.HostSupports())
	}
}
