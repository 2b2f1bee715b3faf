//go:build system

package oci

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

func TestIsolationReachesTheKernel(t *testing.T) {
	f := newFixture(t)
	first, _ := os.ReadFile("/proc/1/comm")
	// Check both limits of PID 1, but only the hard limit of an exec: runc 1.1 has a race that can raise its soft limit.
	const openFiles = `(?s)open files +1\d\d +200 .*open files +\d+ +200 `
	for _, c := range []struct {
		host.Isolation
		want []string
	}{
		{host.Isolation{}, []string{`CapBnd:\t00000000800405fb`, `Seccomp:\t2`, `NoNewPrivs:\t1`}},
		{host.Isolation{
			Drop: []string{"ALL"}, Add: []string{"NET_ADMIN"}, Setuid: true, ReadOnly: true, Groups: []string{"44"},
			Tmpfs: map[string]int64{"/dev/shm": 1 << 30}, Ulimits: map[string][2]uint64{"nofile": {100, 200}},
			Sysctls: map[string]string{"net.core.somaxconn": "777"}, Devices: []host.Device{{Source: "/dev/null", Target: "/dev/other", Access: "r"}},
		}, []string{`CapBnd:\t0000000000001000`, `NoNewPrivs:\t0`, `Groups:.*44`, ` / overlay ro`, `/dev/shm .*size=1048576k`,
			openFiles, `\n777\n$`}},
		{host.Isolation{Privileged: true, HostPID: true, HostNetwork: true}, []string{`/sys sysfs rw`, "^" + regexp.QuoteMeta(string(first))}},
	} {
		spec := app()
		spec.Isolation = c.Isolation
		pid := f.ensure(spec)[0].PID
		got, _ := f.output("app", "/bin/probe", "cat", "/proc/1/comm", "/proc/self/status", "/proc/1/limits", "/proc/self/limits",
			"/proc/mounts", "/proc/sys/net/core/somaxconn", "/dev/other")
		for _, want := range c.want {
			if !regexp.MustCompile(want).MatchString(got) {
				t.Errorf("with %+v, %s is not in\n%s", c.Isolation, want, got)
			}
		}
		if elsewhere(pid, "/proc/thread-self/ns/net") == c.HostNetwork {
			t.Errorf("with %+v, the container is in the wrong network", c.Isolation)
		}
	}
}

func TestSidecarStopsLast(t *testing.T) {
	var program atomic.Uint32
	var stops atomic.Int32
	f := newFixture(t, func(c *Config) {
		c.BeforeStop = func(context.Context, string) error {
			if stops.Add(1) == 2 && alive(program.Load()) {
				t.Error("the sidecar stops while the program runs")
			}
			return nil
		}
	})
	side := app()
	side.Name, side.Role = "side", host.RoleSidecar
	program.Store(f.ensure(app(), side)[1].PID)
	f.await("app", "waiting")
	f.await("side", "waiting")
	if f.ensure(); stops.Load() != 2 {
		t.Errorf("%d containers were stopped", stops.Load())
	}
}

// Debian mounts /run, which holds the files of configs, with noexec.
func TestMountedFileIsExecutable(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	run(t, "mount", "-t", "tmpfs", "-o", "noexec,nosuid,nodev", "tmpfs", dir)
	defer run(t, "umount", "-l", dir)
	run(t, "sh", "-c", "echo '#!/bin/probe args' > $0/script; chmod +x $0/script", dir)
	spec := app()
	spec.Mounts = []host.Mount{{Source: dir, Target: "/conf", ReadOnly: true}}
	f.ensure(spec)
	if out, code := f.output("app", "/conf/script"); code != 0 {
		t.Errorf("the script ended with %d: %s", code, out)
	}
}

func TestAnUnknownUserIsExplained(t *testing.T) {
	f, spec := newFixture(t), app()
	spec.User = "alice"
	if _, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{spec}); err == nil || !strings.Contains(err.Error(), "write numbers") {
		t.Error(err)
	}
}

func TestReadOnlyCoversTheMountsBelow(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	run(t, "sh", "-c", "mkdir $0/sub && mount -t tmpfs tmpfs $0/sub", dir)
	defer run(t, "umount", "-l", dir+"/sub")
	spec := app()
	spec.Mounts = []host.Mount{{Source: dir, Target: "/machine", ReadOnly: true}}
	f.ensure(spec)
	if out, _ := f.output("app", "/bin/probe", "cat", "/proc/mounts"); !strings.Contains(out, "/machine/sub tmpfs ro") {
		t.Error(out)
	}
}

func TestShutdownSendsTheSignalOfThePod(t *testing.T) {
	f := newFixture(t)
	f.pod.Stop = host.StopSpec{Signal: "SIGKILL", Grace: time.Hour}
	pid := f.ensure(app("stubborn"))[0].PID
	f.await("app", "ignoring")
	if err := f.Shutdown(f.ctx); err != nil || alive(pid) {
		t.Errorf("Shutdown returned %v, and the process runs: %v", err, alive(pid))
	}
}

func TestForeignFilesGiveNoPrivileges(t *testing.T) {
	f, spec := newFixture(t), app()
	spec.Mounts = []host.Mount{
		{Source: t.TempDir(), Target: "/read", ReadOnly: true, Foreign: true, NoExec: true},
		{Source: t.TempDir(), Target: "/write", Foreign: true},
	}
	f.ensure(spec)

	out, _ := f.output("app", "/bin/probe", "cat", "/proc/mounts")
	for _, want := range []string{` /read \S+ ro,nosuid,nodev,noexec`, ` /write \S+ rw,nosuid,nodev`} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("no mount matches %q:\n%s", want, out)
		}
	}
}
