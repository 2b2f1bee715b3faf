package pairtest

import (
	"cmp"
	"errors"
	"math/bits"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/feature/volumes/pair"
)

// Image implements [pair.Image]. Network and Machine are required.
type Image struct {
	Network *Network
	Machine int
	// InUse reports whether a program keeps the file system open, even after an unmount. Optional.
	InUse func() bool
	Stored
	device

	mounted bool
}

// Stored is the part of an image that is on the disk. A copy of it is a backup.
type Stored struct {
	Medium
	State pair.State

	layout pair.Layout
	meta   metadata
}

// metadata is DRBD's. It is zero until the image is formatted.
type metadata struct {
	uuids
	disk pair.DiskState
	size int64
	// bitmap has the blocks that may differ on the other disk. active is the activity log, which joins it after a primary's crash.
	bitmap, active BlockSet
	// primary stays set if the disk leaves a primary. crashed then lasts until the disks are in sync.
	primary, crashed, otherOutdated bool
}

// device is the state in the kernel. It is zero without a device.
type device struct {
	status pair.Status
	link   pair.Link
	// peer is the other end as long as this one counts as connected.
	peer *Image
	// waited is the time since the last answer, or spent on connecting. credit is the time that the resync has not used yet.
	waited, credit time.Duration
	// doubted is DRBD's state Consistent. owesUUID means that a generation begins if the frozen primary resumes alone.
	doubted, owesUUID bool
	requests          []*request
	// unflushed has the written blocks whose flush the other end has not confirmed.
	unflushed BlockSet
}

var (
	errBusy     = errors.New("the device is in use")
	errNoDevice = errors.New("there is no such device")
	errState    = errors.New("the state of the device forbids that")
)

// Status implements [pair.Device].
func (i *Image) Status() (pair.Status, error) { return i.Current(), nil }

// Current returns the status.
func (i *Image) Current() pair.Status {
	s := i.status
	s.Behind = s.Size / int64(len(Blocks{})) * int64(bits.OnesCount8(uint8(i.meta.bitmap)))
	return s
}

// Peer returns the image that this one is connected to, or nil.
func (i *Image) Peer() *Image { return i.peer }

// UUIDs implements [pair.Device].
func (i *Image) UUIDs() (pair.UUIDs, error) {
	if !i.hasDisk() {
		return pair.UUIDs{}, errState
	}
	return i.meta.UUIDs, nil
}

// Load implements [pair.Image].
func (i *Image) Load() (pair.State, error) { return i.State, nil }

// Save implements [pair.Image].
func (i *Image) Save(s pair.State) error {
	if i.Fault != Healthy {
		return ErrIO
	}
	i.State = s
	return nil
}

// Layout implements [pair.Image].
func (i *Image) Layout() pair.Layout { return i.layout }

// SetLayout implements [pair.Image].
func (i *Image) SetLayout(l pair.Layout) error {
	if i.Fault != Healthy {
		return ErrIO
	}
	i.layout = pair.Layout{Length: max(l.Length, i.layout.Length), Overhead: l.Overhead}
	return nil
}

// Mount mounts a plain image, or the device of a primary with a working disk.
func (i *Image) Mount() error {
	if !i.mounted && i.State != (pair.State{}) && (!i.status.Primary || i.status.Disk != pair.UpToDate) {
		return errState
	}
	i.mounted = true
	return nil
}

// Hangs reports whether a use of the file system would wait.
func (i *Image) Hangs() bool {
	return i.mounted && (i.status.Frozen || (len(i.requests) > 0 && !i.isLinked()))
}

// Unmount implements [pair.Image]. The caller waits while the image [Image.Hangs].
func (i *Image) Unmount() error {
	for i.mounted && len(i.requests) > 0 && !i.Hangs() {
		i.advance()
	}
	i.mounted = false
	return nil
}

func (i *Image) isOpen() bool {
	return i.mounted || len(i.requests) > 0 || (i.InUse != nil && i.InUse())
}

func (i *Image) hasDisk() bool { return i.status.Disk > pair.Diskless }

// CutPower ends the device and the fault. Some blocks of the cache have been written in time.
func (i *Image) CutPower(written BlockSet) {
	i.dirty &= written
	i.Flush()
	i.Cached, i.Fault, i.mounted = i.Durable, Healthy, false
	i.vanish()
}

func (i *Image) vanish() {
	i.device = device{}
	i.Network.devices = slices.DeleteFunc(i.Network.devices, func(other *Image) bool { return other == i })
}

// Run implements [pair.Device].
func (i *Image) Run(c pair.Command) error {
	switch {
	case c == pair.Flush && i.Flush():
		return nil
	case c == pair.Flush:
		return ErrIO
	case c == pair.Format || c == pair.Attach:
		return i.create(c)
	case !i.status.Exists:
		return errNoDevice
	}

	switch c {
	case pair.Disconnect:
		i.disconnect()
	case pair.Promote:
		return i.promote()
	case pair.Demote:
		return i.demote()
	case pair.Detach:
		i.setDisk(pair.Diskless)
	case pair.Resume:
		i.resume()
	case pair.Resize:
		return i.resize()
	case pair.Remove:
		if err := i.demote(); err != nil {
			return err
		}
		i.DisconnectGracefully()
		i.vanish()
	}
	return nil
}

func (i *Image) create(c pair.Command) error {
	m := &i.meta
	switch {
	case i.status.Exists || i.isOpen():
		return errBusy
	case i.Fault != Healthy:
		return ErrIO
	case c == pair.Format:
		*m = metadata{disk: pair.Inconsistent, bitmap: AllBlocks}
		m.Current = justCreated
		return nil
	case m.disk == pair.Unknown:
		return errState
	}

	if m.primary {
		m.bitmap, m.primary, m.crashed = m.bitmap|m.active, false, true
	}
	m.size = cmp.Or(m.size, i.layout.Length)
	i.status = pair.Status{Exists: true, Disk: m.disk, Flushes: true, Size: m.size, Address: i.freeAddress()}
	if m.otherOutdated {
		i.status.Other = pair.Outdated
	}
	i.Network.devices = append(i.Network.devices, i)
	return nil
}

func (i *Image) freeAddress() netip.AddrPort {
	address := netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(i.Machine)}), 1)
	for i.Network.at(address) != nil {
		address = netip.AddrPortFrom(address.Addr(), address.Port()+1)
	}
	return address
}

// writeMetadata reports whether the metadata can change. An error detaches the disk.
func (i *Image) writeMetadata() bool {
	if i.Fault != Healthy {
		i.setDisk(pair.Diskless)
	}
	return i.hasDisk()
}

func (i *Image) setDisk(state pair.DiskState) {
	if state != pair.Diskless {
		if !i.writeMetadata() {
			return
		}
		i.meta.disk = state
	}
	i.status.Disk, i.doubted = state, false
	if i.isLinked() {
		i.peer.setOther(state)
	}
}

func (i *Image) promote() error {
	switch {
	case i.status.Primary:
		return nil
	case !i.writeMetadata() || (i.peer != nil && (!i.isLinked() || i.peer.status.Primary)):
		return errState
	}

	isForced := i.status.Disk != pair.UpToDate
	i.setDisk(pair.UpToDate)
	if i.status.Other == pair.Unknown {
		i.setOther(pair.Outdated)
	}
	i.status.Primary, i.meta.primary, i.link.Discard = true, true, false
	if isForced || (!i.replicates() && i.meta.Base == 0) {
		i.beginGeneration()
	}
	return nil
}

func (i *Image) demote() error {
	if i.isOpen() {
		return errBusy
	}
	if i.unflushed != 0 && i.peer != nil && !i.isLinked() { // it waits for the other end, until the timeout
		i.lose(pair.Connecting)
	}
	i.barrier()
	if i.status.Primary && i.writeMetadata() {
		i.meta.primary = false
	}
	i.status.Primary = false
	return nil
}

func (i *Image) resize() error {
	switch {
	case !i.writeMetadata() || i.status.Connection == pair.Syncing:
		return errState
	case i.status.Connection == pair.StandAlone:
		i.status.Size, i.meta.size = i.layout.Length, i.layout.Length
	case i.isLinked():
		agreeOnSize(i, i.peer)
	}
	return nil
}

func agreeOnSize(a, b *Image) {
	size := min(a.layout.Length, b.layout.Length)
	a.status.Size, a.meta.size, b.status.Size, b.meta.size = size, size, size, size
}
