//go:build system

package volumes

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// home is a store on a small disk of its own, with one volume that has a size.
type home struct {
	*Store
	volume host.Volume
	data   *record.Data
	disk   disk
}

func sizedHome(t *testing.T, size int64) *home {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=1500m"))
	t.Cleanup(func() { must(t, cmp.Or(Unmount(dir), unix.Unmount(dir, unix.MNT_DETACH))) })

	h := &home{volume: host.Volume{Key: volume.Key("default", "db"), ID: "id", Size: size}}
	h.Store = &Store{
		Dir:   dir,
		Log:   slog.New(slog.DiscardHandler),
		Known: func(context.Context, api.Key) Known { return Known{Live: &volume.State{Volume: h.volume}} },
		Pause: func(context.Context, string, bool) error { return nil },
	}
	var err error
	h.volume.Claim, err = h.Hold(t.Context(), h.volume, host.Hold{Machine: "m1", From: host.FromEmpty})
	must(t, err)

	r, err := h.name(h.volume.Key).read()
	must(t, err)
	h.data = r.Data[0]
	h.disk = h.name(h.volume.Key).disk(h.data)
	return h
}

func TestStepsAfterARebootLeaveTheMachinesDiskAlone(t *testing.T) {
	h := sizedHome(t, 20<<20)
	_, before := space(h.Dir)
	for name, step := range map[string]func() error{
		"limit": func() error { return h.Limit(t.Context(), h.volume) },
		"snapshot": func() error {
			return h.withInstant(t.Context(), h.held(h.volume, h.data), "copy", func(context.Context, instant) error { return nil })
		},
	} {
		must(t, Unmount(h.Dir))
		err := step()
		must(t, Unmount(h.Dir))

		hidden, _ := os.ReadDir(h.disk.at("fs"))
		_, after := space(h.Dir)
		if err != nil || len(hidden) > 0 || before-after > 1<<20 {
			t.Errorf("%s took %d bytes, and left %v below the mount point: %v", name, before-after, hidden, err)
		}
	}
}

func TestHiddenReserveIsRemoved(t *testing.T) {
	h := sizedHome(t, 20<<20)
	reserve := h.disk.length("fs/reserve")
	for _, mounted := range []bool{false, true} {
		must(t, h.disk.unmount())
		must(t, allocate(h.disk.at("fs/reserve"), 1<<20))
		if mounted {
			must(t, h.disk.mount())
		}

		must(t, Reclaim(h.Dir))

		must(t, h.disk.unmount())
		if h.disk.length("fs/reserve") > 0 {
			t.Errorf("the hidden reserve is still there (mounted: %v)", mounted)
		}
		must(t, h.disk.mount())
		if got := h.disk.length("fs/reserve"); got != reserve {
			t.Errorf("the volume's own reserve has %d bytes instead of %d (mounted: %v)", got, reserve, mounted)
		}
	}
}

func TestStoppedFileSystemIsReportedAndMountedAgain(t *testing.T) {
	for name, repair := range map[string]func(*home) error{
		"a pod's start": func(h *home) error {
			_, err := h.Use(t.Context(), "other", h.volume.Key, h.volume.Claim.Version(h.volume.ID))
			return err
		},
		"the step hold": func(h *home) error {
			_, err := h.Hold(t.Context(), h.volume, host.Hold{Machine: "m1"})
			return err
		},
	} {
		h := sizedHome(t, 20<<20)
		dir, err := h.Use(t.Context(), "pod", h.volume.Key, h.volume.Claim.Version(h.volume.ID))
		must(t, err)
		must(t, h.overwrite(1, func() {}))
		held, err := os.Open(dir + "/table") // as the pod's mount does, it keeps the file system
		must(t, err)
		h.Kill = func(_ context.Context, podID string) error {
			if podID != "pod" {
				return nil
			}
			return held.Close()
		}

		other := exec.CommandContext(t.Context(), "tail", "-f", "/dev/null") // its namespace has a copy of the mount
		other.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
		must(t, other.Start())
		t.Cleanup(func() { other.Wait() })

		must(t, run("xfs_io", "-x", "-c", "shutdown", dir))

		failure, ok := errors.AsType[*lifecycle.Error](h.Limit(t.Context(), h.volume))
		if !ok || failure.Code != api.VolumeFailed {
			t.Errorf("the step limit reports %v", failure)
		}
		if err := cmp.Or(repair(h), h.Limit(t.Context(), h.volume)); err != nil || h.disk.length("fs/data/table") != 1<<20 {
			t.Errorf("after %s, the table has %d bytes: %v", name, h.disk.length("fs/data/table"), err)
		}
	}
}
