//go:build system

package oci

import (
	"os"
	"strings"
	"testing"

	"starling.dev/starling/kinds/host"
)

// volumeWith returns a volume that a script has filled. Beside it lies the file outside/file.
func volumeWith(t *testing.T, script string) string {
	dir := t.TempDir()
	run(t, "sh", "-ec", "cd $0; mkdir outside volume; printf outside >outside/file; cd volume; "+script, dir)
	return dir + "/volume"
}

func (f *fixture) hasNoPins() {
	f.t.Helper()
	if left, _ := os.ReadDir(pinsDir(f.cfg)); len(left) > 0 {
		f.t.Errorf("still mounted: %v", left)
	}
}

func TestSubpathsAreMountedAlsoAfterSleep(t *testing.T) {
	f, spec := newFixture(t), app()
	f.pod.NetNS = netns(t, "subpaths")
	volume := volumeWith(t, "mkdir a; printf in >a/file; ln -s a link; chown 7 .")
	spec.User, spec.Mounts = "7", []host.Mount{
		{Source: volume, Subpath: "link", Target: "/dir", FromImage: true},
		{Source: volume, Subpath: "a/file", Target: "/file", FromImage: true, ReadOnly: true},
		{Source: volume, Subpath: "b/c", Target: "/new", FromImage: true},
	}
	status := f.ensure(spec)[0]
	f.await("app", "waiting")
	f.output("app", "/bin/probe", "write", "/new/file", "new")
	f.hasNoPins()

	f.suspend()
	f.resume(status)
	if got, _ := f.output("app", "/bin/probe", "cat", "/dir/file", "/file", "/new/file"); got != "ininnew" {
		t.Errorf("the container reads %q", got)
	}
	if _, err := os.Stat(volume + "/b/c/file"); err != nil {
		t.Error(err)
	}

	f.suspend()
	run(t, "ln", "-sfn", "../outside", volume+"/link")
	if err := NewSuspender(f.Runtime).Resume(f.ctx, f.pod.ID, false); err == nil || !strings.Contains(err.Error(), "out of its volume") {
		t.Errorf("with a new link: %v", err)
	}
	f.hasNoPins()
}

func TestNoLinkLeadsASubpathOutOfItsVolume(t *testing.T) {
	f, spec := newFixture(t), app()
	volume := volumeWith(t, "ln -s ../outside up; ln -s $0/outside absolute; ln -s ../outside/new dangling")
	for _, name := range []string{"up", "up/file", "up/new", "absolute", "dangling", "../outside"} {
		spec.Mounts = []host.Mount{{Source: volume, Subpath: name, Target: "/data"}}
		_, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{spec})
		if err == nil || !strings.Contains(err.Error(), "out of its volume") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := os.Stat(volume + "/../outside/new"); err == nil {
		t.Error("a directory was created outside")
	}
}

// The runtime asks for the AppArmor profile after it has resolved the subpath, and before runc mounts it.
func TestALinkThatAppearsDuringTheStartHasNoEffect(t *testing.T) {
	volume := volumeWith(t, "mkdir a; printf inside >a/file")
	f, spec := newFixture(t, func(c *Config) {
		c.AppArmorProfile = func() string {
			run(t, "sh", "-ec", "cd $0; mv a old; ln -s ../outside a", volume)
			return ""
		}
	}), app()
	spec.Mounts = []host.Mount{{Source: volume, Subpath: "a", Target: "/data"}}
	f.ensure(spec)

	byPath, _ := os.ReadFile(volume + "/a/file")
	if got, _ := f.output("app", "/bin/probe", "cat", "/data/file"); got != "inside" || string(byPath) != "outside" {
		t.Errorf("the container reads %q, and the path leads to %q", got, byPath)
	}
}

func TestRemovalUnmountsTheSubpathsOfAnInterruptedStart(t *testing.T) {
	f, spec, volume := newFixture(t), app(), volumeWith(t, "mkdir a; touch a/file")
	spec.Isolation.DockerDefaults = true
	spec.Mounts = []host.Mount{{Source: volume, Subpath: "a"}, {Source: volume, Subpath: "missing", FromImage: true}}
	for range 2 {
		if _, _, err := pinSubpaths(f.cfg, f.pod.ID, spec); err == nil || !strings.Contains(err.Error(), "has no subpath missing") {
			t.Error(err)
		}
	}

	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(volume + "/a/file"); err != nil {
		t.Error(err)
	}
	f.hasNoPins()
}
