//go:build system

package oci

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"io/fs"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/kinds/host"
)

func TestContainerSeesItsLimits(t *testing.T) {
	f := newFixture(t)
	spec := app()
	spec.Memory = 64 << 20
	f.ensure(spec)

	unified, _ := f.output("app", "/bin/probe", "cat", "/sys/fs/cgroup/memory.max")
	separate, _ := f.output("app", "/bin/probe", "cat", "/sys/fs/cgroup/memory/memory.limit_in_bytes")
	if want := fmt.Sprintln(spec.Memory); unified != want && separate != want {
		t.Errorf("it reads %q and %q", unified, separate)
	}
}

// onOutput calls a function at each write.
type onOutput func()

func (call onOutput) Write(p []byte) (int, error) {
	call()
	return len(p), nil
}

// The container's first process collects no orphans, so a zombie would stay.
func TestKilledCheckLeavesNoProcess(t *testing.T) {
	f, spec := newFixture(t), app()
	for _, dir := range []string{"/usr", "/lib", "/lib64"} {
		spec.Mounts = append(spec.Mounts, host.Mount{Source: dir, Target: dir, ReadOnly: true})
	}
	root := fmt.Sprintf("/proc/%d/root", f.ensure(spec)[0].PID)

	const hang, next = "/bin/probe nest 1", "; echo >/next"
	checks := [][]string{
		{"/bin/probe", "nest", "2"},
		{"/usr/bin/python3", "-c", `import subprocess as s; s.run("` + hang + `".split(), stderr=s.PIPE); open("/next", "w")`},
	}
	for _, script := range []string{hang, hang + " | /usr/bin/cat", "x=$(" + hang + " >&3)", "(" + hang + next + ")", hang + " & wait"} {
		checks = append(checks, []string{"/usr/bin/dash", "-c", "exec 3>&1; " + script + next})
		checks = append(checks, []string{"/usr/bin/bash", "-c", "exec 3>&1; " + script + next})
	}

	for _, args := range checks {
		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		if _, err := f.Exec(ctx, f.pod.ID, "app", ExecSpec{Args: args, Stdout: onOutput(cancel)}); err == nil {
			t.Fatalf("%q has ended by itself", args)
		}

		if left, _ := filepath.Glob(root + "/proc/[0-9]*"); len(left) != 1 {
			t.Fatalf("%q leaves the processes %v", args, left)
		}
		if _, err := os.Stat(root + "/next"); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("%q has gone on to its next step: %v", args, err)
		}
	}
}

func TestImageVolumeLastsAsLongAsItsPod(t *testing.T) {
	f := newBareFixture(t)
	var archive bytes.Buffer
	image := testimage.Options{Ref: "localhost/probe:1", Binary: shared.binary, Config: v1.Config{Volumes: map[string]struct{}{"/data": {}}}}
	if err := testimage.Build(f.ctx, &archive, image); err != nil {
		t.Fatal(err)
	}
	if _, err := f.Images().Import(f.ctx, &archive); err != nil {
		t.Fatal(err)
	}

	spec := app("wait")
	kept := func() bool {
		f.ensure(spec)
		out, _ := f.output("app", "/bin/probe", "cat", "/data/file")
		return out == "written"
	}

	pid, exits := f.ensure(spec)[0].PID, f.watch()
	f.output("app", "/bin/probe", "write", "/data/file", "written")
	const size = 4 << 20
	if err := os.WriteFile(filepath.Join(f.imageVolumesDir(f.pod.ID, "app"), "large"), make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	if list, err := f.Layers(f.ctx); err != nil || len(list) != 1 || list[0].Bytes >= size || list[0].ImageVolumes.Bytes < size {
		t.Errorf("it must not count as space that a restart frees: %+v, %v", list, err)
	}

	syscall.Kill(int(pid), syscall.SIGKILL)
	f.next(exits)
	if !kept() {
		t.Error("a crash has emptied it")
	}

	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil || !kept() {
		t.Errorf("a stop has emptied it: %v", err)
	}

	own := f.imageVolumesDir(f.pod.ID, "app")
	succeeds(t, errors.Join(f.Containers().Remove(f.ctx, f.pod.ID), os.RemoveAll(own), os.Symlink(t.TempDir(), own)))
	if _, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{spec}); err == nil {
		t.Error("a link has led the mount out of the volume")
	}

	err := errors.Join(f.Containers().Remove(f.ctx, f.pod.ID), f.SweepImageVolumes(func(string) bool { return false }))
	if err != nil || kept() {
		t.Errorf("it has outlived its pod: %v", err)
	}
}

func TestDockerEnvExistsWithDockersDefaults(t *testing.T) {
	f := newFixture(t)
	for _, docker := range []bool{false, true} {
		spec := app()
		spec.Isolation.DockerDefaults, spec.Isolation.ReadOnly = docker, true

		_, err := os.Stat(fmt.Sprintf("/proc/%d/root/.dockerenv", f.ensure(spec)[0].PID))
		if (err == nil) != docker {
			t.Errorf("with Docker's defaults %v: %v", docker, err)
		}
	}
}

func TestPodGetsTheMachinesNames(t *testing.T) {
	f := newFixture(t)
	machine, _ := os.Hostname()
	hosts, _ := os.ReadFile("/etc/hosts")

	for own, want := range map[string]string{"": machine, "own": "own"} {
		f.pod.MachineNames, f.pod.Hostname, f.pod.Hosts = true, own, "192.0.2.1 extra\n"
		f.ensure(app())

		if got, _ := f.output("app", "/bin/probe", "id"); !strings.Contains(got, " host "+want+" ") {
			t.Errorf("want the host name %s in %q", want, got)
		}
		got, _ := f.output("app", "/bin/probe", "cat", "/etc/hosts")
		if !strings.HasPrefix(got, string(hosts)) || !strings.HasSuffix(got, "\n192.0.2.1 extra\n") {
			t.Errorf("/etc/hosts is %q", got)
		}
	}
}
