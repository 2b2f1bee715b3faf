//go:build system

package oci

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"starling.dev/starling/feature/containers/testimage"
)

func TestVolumeAdoptsTheImageVolumesOfARunningPod(t *testing.T) {
	for name, isApart := range map[string]bool{"on one file system": false, "on another file system": true} {
		t.Run(name, func(t *testing.T) {
			f := newBareFixture(t)
			var archive bytes.Buffer
			config := v1.Config{Volumes: map[string]struct{}{"/data": {}}}
			succeeds(t, testimage.Build(f.ctx, &archive, testimage.Options{Ref: "localhost/probe:1", Binary: shared.binary, Config: config}))
			_, err := f.Images().Import(f.ctx, &archive)
			succeeds(t, err)

			root := filepath.Join(f.cfg.StateDir, "store")
			succeeds(t, os.Mkdir(root, 0o700))
			if isApart {
				succeeds(t, syscall.Mount("tmpfs", root, "tmpfs", 0, ""))
				t.Cleanup(func() { syscall.Unmount(root, syscall.MNT_DETACH) })
			}
			first, second := filepath.Join(root, "1"), filepath.Join(root, "2")
			succeeds(t, os.Mkdir(first, 0o700))
			succeeds(t, os.Mkdir(second, 0o700))

			spec := app("wait")
			finds := func(file string) bool {
				f.ensure(spec)
				out, _ := f.output("app", "/bin/probe", "cat", "/data/"+file)
				return out == "written"
			}

			pid := f.ensure(spec)[0].PID
			f.output("app", "/bin/probe", "write", "/data/before", "written")
			for range 2 {
				succeeds(t, f.Containers().KeepImageVolumes(f.ctx, f.pod.ID, first))
			}
			f.output("app", "/bin/probe", "write", "/data/after", "written")
			if got := f.ensure(spec)[0].PID; got != pid {
				t.Error("the adoption has restarted the container")
			}

			succeeds(t, f.Containers().Remove(f.ctx, f.pod.ID))
			if files, _ := filepath.Glob(first + "/app/*/*"); len(files) != 2 {
				t.Errorf("after the stop, the volume has %q", files)
			}
			succeeds(t, f.Containers().RemoveImageVolumes(f.pod.ID))
			succeeds(t, f.Containers().KeepImageVolumes(f.ctx, f.pod.ID, first))
			if !finds("before") || !finds("after") {
				t.Error("the next pod does not find the files")
			}

			succeeds(t, f.Containers().KeepImageVolumes(f.ctx, f.pod.ID, second))
			if finds("before") {
				t.Error("the container keeps data that has been replaced")
			}
		})
	}
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestImageVolumeStaysInPlaceIfANewerImageDeclaresAnotherLevel(t *testing.T) {
	for _, volumes := range [][2]string{{"/data/db", "/data"}, {"/data", "/data/db"}} {
		t.Run(volumes[0], func(t *testing.T) {
			f := newBareFixture(t)
			run := func(version int) {
				var archive bytes.Buffer
				spec := app("wait")
				spec.Image = fmt.Sprint("localhost/level:", version)
				config := v1.Config{Volumes: map[string]struct{}{volumes[version]: {}}}
				succeeds(t, testimage.Build(f.ctx, &archive, testimage.Options{Ref: spec.Image, Binary: shared.binary, Config: config}))
				_, err := f.Images().Import(f.ctx, &archive)
				succeeds(t, err)
				f.ensure(spec)
			}

			run(0)
			file := volumes[0] + "/file"
			f.output("app", "/bin/probe", "write", file, "written")
			run(1)
			if out, _ := f.output("app", "/bin/probe", "cat", file); out != "written" {
				t.Errorf("the newer image reads %q from %s", out, file)
			}
		})
	}
}
