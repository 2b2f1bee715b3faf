//go:build system

package volumes

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

func TestAFullDiskSendsCopiesAndGivesItsVolumeAway(t *testing.T) {
	c := copiedVolume(t)
	outside := t.TempDir()
	must(t, exec.Command("cp", "-a", c.home.Dir+"/.", outside).Run())
	must(t, unix.Mount("tmpfs", c.home.Dir, "tmpfs", 0, "size=8m"))
	t.Cleanup(func() { must(t, unix.Unmount(c.home.Dir, unix.MNT_DETACH)) })
	must(t, exec.Command("cp", "-a", outside+"/.", c.home.Dir).Run())

	pauses := 0
	c.home.Pause = func(context.Context, string, bool) error { pauses++; return nil }
	c.volume.Live = false
	_, err := c.home.Use(t.Context(), "writer", c.volume.Key, c.volume.Claim.Version(c.volume.ID))
	must(t, err)
	if os.WriteFile(c.home.Dir+"/filler", make([]byte, 8<<20), 0o600) == nil {
		t.Fatal("the disk is not full")
	}

	for _, text := range []string{"one", "two", "six"} {
		must(t, overwrite(c.dir+"/rows", []byte(text)))
		c.round(t)
		c.wantOnly(t, record.Copy, text)
	}
	if pauses == 0 {
		t.Error("the pod went on writing during the rounds")
	}

	must(t, c.home.name(c.volume.Key).update(0, func(r *record.Record) error {
		r.Release(func(string, *record.Data) bool { return true })
		return nil
	}))
	if claim, err := c.home.Send(t.Context(), c.volume, host.Send{To: "m2", Purpose: host.SendLast}); err != nil || claim.Machine != "m2" {
		t.Errorf("the move ends with %+v, %v", claim, err)
	}
}
