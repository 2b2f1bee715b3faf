//go:build system

package kernel

import (
	"bytes"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	containerd "github.com/containerd/containerd/v2/contrib/apparmor"
)

// compile returns the minimal automaton of a profile with these rules. It needs no AppArmor in the kernel.
func compile(t *testing.T, rules []string) []byte {
	t.Helper()
	if _, err := os.Stat(parser); err != nil {
		t.Skip("needs the package apparmor")
	}

	var complaints strings.Builder
	cmd := exec.CommandContext(t.Context(), parser, "--stdout", "--skip-cache", "--kernel-features", "/etc/apparmor.d/"+abi)
	cmd.Stdin, cmd.Stderr = strings.NewReader(source(rules)), &complaints
	out, err := cmd.Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("compile the profile: %v\n%s", err, &complaints)
	}
	return out
}

// covers reports whether a further rule makes no difference to the profile.
func covers(t *testing.T, rule string) bool {
	t.Helper()
	return bytes.Equal(compile(t, rules()), compile(t, append(rules(), rule)))
}

// A new rule in an update of containerd fails this test.
func TestProfileCoversEachRuleOfContainerd(t *testing.T) {
	theirs, err := containerd.DumpDefaultProfile(AppArmorProfile)
	if err != nil {
		t.Fatal(err)
	}

	var found []string
	_, body, _ := strings.Cut(theirs, "profile "+AppArmorProfile)
	for line := range strings.Lines(body) {
		line, _, _ = strings.Cut(line, "#")
		if rule, ok := strings.CutSuffix(strings.TrimSpace(line), ","); ok {
			found = append(found, rule)
		}
	}
	if !slices.Contains(found, "deny mount") {
		t.Fatalf("found only the rules %q in\n%s", found, theirs)
	}

	for _, rule := range found {
		// A negated class also matches the zero byte, which no path has.
		if !covers(t, strings.ReplaceAll(rule, "[^", `[^\000`)) {
			t.Errorf("the profile lacks %q", rule)
		}
	}
}

func TestProfileLeavesTheContainersOwnFilesWritable(t *testing.T) {
	for path, writable := range map[string]bool{
		"/proc/1/oom_score_adj": true, "/proc/40321/task/40322/comm": true, "/proc/sys/kernel/shmmax": true,
		"/sys/fs/cgroup/app/cgroup.procs": true, "/sysroot/a": true, "/process/a": true,
		"/proc/sys/kernel/core_pattern": false, "/proc/sys/kernel/sysrq": false, "/sys/fs/bpf/a": false,
	} {
		if denied := covers(t, "deny "+path+" w"); denied == writable {
			t.Errorf("%s: writing is denied: %v", path, denied)
		}
	}
}

func TestProcessesMaySignalEachOtherUnderTheLabelOfTheirRuntime(t *testing.T) {
	for peer, allowed := range map[string]bool{
		"crun//&" + AppArmorProfile: true, "runc//&" + AppArmorProfile: true, "crun": false, "unconfined": false,
	} {
		for _, rule := range []string{"signal send peer=" + peer, "ptrace peer=" + peer} {
			if covers(t, rule) != allowed {
				t.Errorf("%s: allowed is %t", rule, !allowed)
			}
		}
	}
}
