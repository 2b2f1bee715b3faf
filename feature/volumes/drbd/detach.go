package drbd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/pair"
)

// detach first lets a primary finish its I/O. The kernel panics if a request succeeds after DRBD has aborted it.
func (d Device) detach(e entry, s pair.Status) error {
	minor := strconv.Itoa(e.Minor)
	if s.Primary {
		if err := setup("suspend-io", minor); err != nil {
			return err
		}
		if err := d.awaitIdle(e.Minor); err != nil {
			return err
		}
	}
	if err := setup("detach", minor, "--force"); err != nil {
		return err
	}

	// The command returns early. Resuming before the disk is gone gives that a new UUID, which is safe but may cost a full copy.
	_ = awaitField(e.Minor, "ds", "Diskless")
	return nil
}

// awaitIdle fails while a suspended device has requests at its own disk. DRBD also counts those that wait for room in its activity
// log. They stay until the device resumes, so it is enough if the loop devices have had no I/O during the whole wait.
func (d Device) awaitIdle(minor int) error {
	before, unknown := d.idleCounters()
	if awaitField(minor, "lo", "0 ") == nil {
		return nil
	}

	_ = d.bothLoops((*os.File).Sync) // the counters don't show a request that waits for a flush; a failed flush has ended, too
	after, err := d.idleCounters()
	if err == nil && after != before {
		err = errInFlight
	}
	return cmp.Or(unknown, err)
}

var errInFlight = fmt.Errorf("its disk has not finished its I/O: %w", unix.EBUSY)

func (d Device) bothLoops(visit func(loop *os.File) error) error {
	return cmp.Or(eachLoop(d.image(), visit), eachLoop(d.metadata(), visit))
}

// idleCounters returns how many sectors both loop devices have handled. It fails if one has a request in flight, or does not count.
func (d Device) idleCounters() (counters string, err error) {
	const read, written, inFlight, discarded = 2, 6, 8, 13 // columns of the file stat
	err = d.bothLoops(func(loop *os.File) error {
		dir := filepath.Join("/sys/block", filepath.Base(loop.Name()))
		counts, _ := os.ReadFile(filepath.Join(dir, "queue/iostats"))
		raw, err := os.ReadFile(filepath.Join(dir, "stat"))
		stat := strings.Fields(string(raw))
		if string(counts) != "1\n" || len(stat) <= discarded || stat[inFlight] != "0" {
			return cmp.Or(err, errInFlight)
		}
		counters += fmt.Sprintln(stat[read], stat[written], stat[discarded])
		return nil
	})
	if err == nil && counters == "" {
		err = fmt.Errorf("%s has no loop device", d.image())
	}
	return counters, err
}

// awaitField waits briefly until a field of a device in /proc/drbd begins with a prefix.
func awaitField(minor int, name, prefix string) error {
	return whileBusy(func() error {
		proc, err := os.ReadFile(procFile)
		_, device, _ := strings.Cut(string(proc), fmt.Sprintf("\n%2d: cs:", minor))
		_, value, _ := strings.Cut(device, " "+name+":")
		if err == nil && !strings.HasPrefix(device, "Unconfigured") && !strings.HasPrefix(value, prefix) {
			return unix.EBUSY
		}
		return err
	})
}
