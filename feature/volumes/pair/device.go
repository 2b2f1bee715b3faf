package pair

import "net/netip"

// Device is the DRBD device on one image. All commands of DRBD are behind this interface.
type Device interface {
	// Status never waits for the disk or the network.
	Status() (Status, error)
	Run(Command) error
	// Connect begins to connect a device that stands alone. From then on, a primary freezes when the connection breaks.
	Connect(Link) error
	// UUIDs returns those of an attached disk.
	UUIDs() (UUIDs, error)
}

// Command is an action on a [Device].
type Command string

// The commands. Disconnect, Promote, Demote, Detach, Resume and Remove do nothing if their work is done.
const (
	// Format writes new metadata, so that the disk counts as inconsistent. It keeps the data, and fails while the image is in use.
	Format Command = "format"
	// Attach creates the device, as a secondary that stands alone.
	Attach Command = "attach"
	// Disconnect breaks the connection by force, so the other side freezes if it is the primary.
	Disconnect Command = "disconnect"
	// Flush makes the writes that the image has got durable.
	Flush Command = "flush"
	// Promote makes the device the primary by force, even if its disk is inconsistent.
	Promote Command = "promote"
	// Demote makes it a secondary. It fails while the device is open.
	Demote Command = "demote"
	// Detach takes the disk from the device by force. A primary may be frozen afterwards.
	Detach Command = "detach"
	// Resume thaws the device. The frozen writes that have reached its disk then report success.
	Resume Command = "resume"
	// Resize makes a device that stands alone as large as its image.
	Resize Command = "resize"
	// Remove deletes the device. It fails while the device is open.
	Remove Command = "remove"
)

// Link is one end's view of a connection.
type Link struct {
	Other  netip.AddrPort
	Secret string
	// Discard gives up this disk's blocks if both disks have changed.
	Discard bool
}

// Status is the state of a [Device]. The zero value says that there is none.
type Status struct {
	Exists, Primary bool
	// Frozen means that reads and writes wait.
	Frozen     bool
	Connection Connection
	// Disk is the state of this machine's disk, and Other that of the other machine's.
	Disk, Other DiskState
	// Flushes is false once a flush has failed. DRBD then goes on without.
	Flushes bool
	// Address is this end of the connection.
	Address netip.AddrPort
	// Size is that of the device, and Behind the part that the other disk lacks, in bytes.
	Size, Behind int64
}

// Connection is the state of a device's connection.
type Connection int

// The states of a connection.
const (
	StandAlone Connection = iota
	Connecting
	Syncing
	Connected
)

// DiskState is DRBD's opinion of a disk.
type DiskState int

// The states of a disk.
const (
	Unknown DiskState = iota
	Diskless
	Inconsistent
	Outdated
	UpToDate
)

// failed reports whether the disk has had an error, and may lack writes that it has acknowledged.
func (s Status) failed() bool { return s.Exists && (s.Disk == Diskless || !s.Flushes) }

func (s Status) sound() bool { return s.Disk == UpToDate && s.Flushes }

// mirrored reports whether both disks have each write.
func (s Status) mirrored() bool { return s.Connection == Connected && s.Other == UpToDate }

// replicating reports whether the other disk is in sync, or catches up.
func (s Status) replicating() bool { return s.mirrored() || s.Connection == Syncing }

// UUIDs name the generations of a disk's data. DRBD begins one when a disk gets writes that the other doesn't.
type UUIDs struct {
	// Base is the generation that the other disk had then, or 0 once that has caught up.
	Current, Base uint64
}
