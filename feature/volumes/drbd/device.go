package drbd

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/pair"
)

// Device implements [pair.Device].
type Device struct {
	Dir string
	// Address is this machine's in the tunnels. Only [pair.Attach] needs it.
	Address netip.Addr
	// Guard closes the ports to all but the [Partners]. Connect calls it before the device listens.
	Guard func() error
}

func (d Device) image() string { return filepath.Join(d.Dir, "image") }

func (d Device) metadata() string { return filepath.Join(d.Dir, "metadata") }

// Path returns the device file of a primary with a working disk.
func (d Device) Path() (string, error) {
	s, err := d.Status()
	if err != nil || !s.Primary || s.Disk != pair.UpToDate {
		return "", cmp.Or(err, errors.New("its disk on this machine is not the primary yet"))
	}
	e, err := readEntry(entryFile(d.Dir))
	return fmt.Sprint("/dev/drbd", e.Minor), err
}

// Run implements [pair.Device].
func (d Device) Run(c pair.Command) error {
	switch c {
	case pair.Format:
		return d.format()
	case pair.Attach:
		return d.attach()
	}

	e, err := readEntry(entryFile(d.Dir))
	if err != nil {
		return fmt.Errorf("%s its device: %w", c, err)
	}
	s, err := d.Status()
	if err != nil {
		return err
	}
	return d.change(c, e, s)
}

func (d Device) change(c pair.Command, e entry, s pair.Status) error {
	minor := strconv.Itoa(e.Minor)
	switch {
	case c == pair.Disconnect && s.Connection != pair.StandAlone:
		return d.disconnect(e)
	case c == pair.Flush:
		if err := cmp.Or(flush(d.image()), flush(d.metadata())); err != nil {
			e.FlushFailed = true
			return errors.Join(err, e.save())
		}
	case c == pair.Promote && !s.Primary:
		d.beginWriteThrough(e)
		if err := enableFreezing(e); err != nil {
			return err
		}
		return setup("primary", minor, "--force")
	case c == pair.Demote:
		return whileBusy(func() error { return setup("secondary", minor) })
	case c == pair.Detach && s.Disk != pair.Diskless:
		return d.detach(e, s)
	case c == pair.Resume && s.Frozen:
		return setup("resume-io", minor)
	case c == pair.Resize:
		return setup("resize", minor, "--assume-peer-has-space")
	case c == pair.Remove:
		return d.remove(e)
	}
	return nil
}

func (d Device) format() error {
	if err := awaitUnused(d.image()); err != nil {
		return err
	}
	if err := os.RemoveAll(d.metadata()); err != nil {
		return err
	}
	if err := d.Refit(); err != nil {
		return err
	}

	metadata, err := openLoop(d.metadata())
	if err != nil {
		return err
	}
	defer metadata.Close()
	return cmp.Or(editMetadata(metadata, "create-md"), metadata.Sync(), flush(d.Dir))
}

// Refit makes room in the metadata for the whole image, and tells the loop devices of the new lengths. It leaves syncing to
// [pair.Flush], whose caller handles a failure.
func (d Device) Refit() error {
	const mebibyte, bytesPerBit = 1 << 20, 4096
	image, err := os.Stat(d.image())
	if err != nil {
		return err
	}
	metadata, err := os.OpenFile(d.metadata(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer metadata.Close()
	old, err := metadata.Stat()
	if err != nil {
		return err
	}

	length := (image.Size()/bytesPerBit/8/mebibyte + 2) * mebibyte
	if length > old.Size() {
		if _, err := metadata.Write(make([]byte, length-old.Size())); err != nil {
			return err
		}
	}
	return cmp.Or(updateCapacity(d.metadata()), updateCapacity(d.image()))
}

func (d Device) attach() error {
	if err := cmp.Or(Check(), awaitUnused(d.image())); err != nil {
		return err
	}
	d.EndWriteThrough()
	image, err := openLoop(d.image())
	if err != nil {
		return err
	}
	defer image.Close()
	metadata, err := openLoop(d.metadata())
	if err != nil {
		return err
	}
	defer metadata.Close()
	if err := editMetadata(metadata, "apply-al"); err != nil {
		return err
	}

	e, err := reserve(d.Dir, d.Address)
	if err != nil {
		return err
	}
	minor := strconv.Itoa(e.Minor)
	for _, args := range [][]string{
		{"new-resource", resource(d.Dir)},
		{"new-minor", resource(d.Dir), minor, "0"},
		{
			"attach", minor, image.Name(), metadata.Name(), "flexible", "--on-io-error=detach",
			"--rs-discard-granularity=65536",                                                 // zeros need not travel
			"--resync-rate=50M", "--c-fill-target=1M", "--c-min-rate=20M", "--c-max-rate=1G", // by default, a busy volume gets 250 KiB/s
		},
	} {
		if err := setup(args...); err != nil {
			return errors.Join(err, d.remove(e))
		}
	}
	return nil
}

// enableFreezing is no part of attach. DRBD would then doubt the disk, and forcing it to be the primary would cost a full copy.
func enableFreezing(e entry) error {
	return setup("disk-options", strconv.Itoa(e.Minor), "--fencing=resource-and-stonith")
}

// Connect implements [pair.Device]. A silent machine is noticed within 6 s, and a hanging disk of the other one within 20 s.
func (d Device) Connect(l pair.Link) error {
	e, err := readEntry(entryFile(d.Dir))
	if err != nil {
		return fmt.Errorf("connect its device: %w", err)
	}
	if s, err := d.Status(); err != nil || s.Connection != pair.StandAlone {
		return cmp.Or(err, errors.New("its device has a connection already"))
	}
	if errors.Is(tryListening(e.Own), unix.EADDRNOTAVAIL) { // DRBD would give up later, as if the disks did not match
		return errors.New("the machine has lost its address in the tunnels; run `peer doctor` there")
	}
	e.Other = l.Other
	if err := cmp.Or(e.save(), d.Guard(), enableFreezing(e)); err != nil {
		return err
	}

	args := []string{
		"connect", resource(d.Dir), endpoint(e.Own), endpoint(e.Other), "--protocol=C", "--cram-hmac-alg=sha256", "--shared-secret=" + l.Secret,
		"--ping-int=3", "--ping-timeout=30", "--timeout=25", "--ko-count=8", "--connect-int=3", "--socket-check-timeout=5", "--max-buffers=8000",
	}
	if l.Discard {
		args = append(args, "--discard-my-data")
	}
	return setup(args...)
}

func endpoint(address netip.AddrPort) string { return "ipv6:" + address.String() }

// disconnect goes by the outcome, since the command fails if DRBD has just given up the connection.
func (d Device) disconnect(e entry) error {
	failure := setup("disconnect", endpoint(e.Own), endpoint(e.Other), "--force")
	s, err := d.Status()
	if err != nil || s.Connection == pair.StandAlone {
		return err
	}
	return cmp.Or(failure, errors.New("its device is still connected"))
}

func (d Device) remove(e entry) error {
	failure := whileBusy(func() error { return setup("down", resource(d.Dir)) })
	if _, err := os.Stat(fmt.Sprint("/sys/block/drbd", e.Minor)); err == nil && failure != nil {
		return failure
	}
	return os.Remove(entryFile(d.Dir))
}

func flush(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// whileBusy retries briefly. udev opens each device that has changed, and an unmount ends in the background.
func whileBusy(try func() error) error {
	const patience, pause = 3 * time.Second, 100 * time.Millisecond
	for began := time.Now(); ; time.Sleep(pause) {
		if err := try(); !errors.Is(err, unix.EBUSY) || time.Since(began) > patience {
			return err
		}
	}
}

func editMetadata(loop *os.File, command string) error {
	_, err := output("drbdmeta", "--force", "-", "v08", loop.Name(), "flex-external", command)
	return err
}

func setup(args ...string) error {
	out, err := output("drbdsetup", args...)
	if err != nil && strings.Contains(out, "held open") {
		return fmt.Errorf("a program still uses its files: %w", unix.EBUSY)
	}
	return err
}

func output(program string, args ...string) (string, error) {
	raw, err := exec.Command(program, args...).CombinedOutput()
	out := strings.Join(strings.Fields(string(raw)), " ")
	if err != nil {
		return out, fmt.Errorf("%s %s: %w: %s", program, args[0], err, out)
	}
	return out, nil
}
