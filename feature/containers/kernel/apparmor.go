package kernel

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"

	kernel "github.com/containerd/containerd/v2/pkg/apparmor"
)

// The profile follows the policy of containerd's default, and a test compares the two. containerd's own loader uses text/template,
// which would make the program 8 MB larger. A machine that can't load the profile runs its containers without it.
//
// The systemd unit loads the profile before the peer starts, so the sandboxed peer has no right to change the policy. A loaded profile
// is not replaced, so the rules of a new release apply from the next boot.
//
// The profile allows AF_ALG and AF_VSOCK sockets, which containers with anySyscall may need. For other containers seccomp denies them,
// but it can't check the socketcall of a 32-bit program.

// AppArmorProfile is the profile's name in the kernel.
const AppArmorProfile = "starling-default"

// parser is the program that [kernel.HostSupports] looks for.
const parser = "/sbin/apparmor_parser"

// LoadAppArmor loads the profile, unless the kernel has it already or the machine lacks AppArmor. Loading takes CAP_MAC_ADMIN.
// A Loader needs no capability to find the profile afterwards.
func LoadAppArmor() error {
	if !kernel.HostSupports() {
		return nil
	}

	loaded, err := os.ReadFile("/sys/kernel/security/apparmor/profiles")
	if err != nil {
		return fmt.Errorf("list the AppArmor profiles: %w", err)
	}
	if strings.Contains("\n"+string(loaded), "\n"+AppArmorProfile+" ") {
		return nil
	}

	cmd := exec.Command(parser, "--replace", "--skip-cache")
	cmd.Stdin = strings.NewReader(source(rules()))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("load the AppArmor profile %s: %w: %s", AppArmorProfile, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// AppArmorLoader keeps the profile loaded. Its methods may be called concurrently.
type AppArmorLoader struct {
	log *slog.Logger

	mu     sync.Mutex // guards the fields below, and serialises loading
	tried  bool       // whether Profile was called before
	failed error      // of the last attempt
}

// NewAppArmorLoader returns a Loader. It loads nothing yet.
func NewAppArmorLoader(log *slog.Logger) *AppArmorLoader { return &AppArmorLoader{log: log} }

// Profile returns the name of the profile for a new container, or "" if the machine can't provide it. It loads the profile
// unless the kernel has it, so one that was unloaded comes back. It logs the first outcome, and each change.
func (l *AppArmorLoader) Profile() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := !l.tried
	l.tried = true

	if !kernel.HostSupports() {
		if first {
			l.log.Info("containers get no AppArmor profile, because this machine lacks AppArmor or apparmor_parser")
		}
		return ""
	}

	err := LoadAppArmor()
	changed := first || (err == nil) != (l.failed == nil)
	l.failed = err
	if err != nil {
		if changed {
			l.log.Warn("containers get no AppArmor profile; loading it takes CAP_MAC_ADMIN, or the systemd unit of this release", "error", err)
		}
		return ""
	}

	if changed {
		l.log.Info("new containers get an AppArmor profile", "profile", AppArmorProfile)
	}
	return AppArmorProfile
}

// Failed returns why the profile could not be loaded last time. It returns nil on a machine without AppArmor.
func (l *AppArmorLoader) Failed() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}
