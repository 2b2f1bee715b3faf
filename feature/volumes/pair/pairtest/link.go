package pairtest

import (
	"net/netip"
	"time"

	"starling.dev/starling/feature/volumes/pair"
)

// Network connects the devices of all machines.
type Network struct {
	// Reaches reports whether packets pass between two machines. Required.
	Reaches func(a, b int) bool
	// BlockTime is how long a resync takes for each block.
	BlockTime time.Duration
	// MetadataFlushes lets the end of a resync flush the data with the metadata. That happens if they share a cache, as in the
	// transcripts, but DRBD does not promise it.
	MetadataFlushes bool
	// Resyncing is called when a resync begins. Optional.
	Resyncing func(source, target *Image, isFull bool)

	devices  []*Image
	lastUUID uint64
}

const (
	// timeout is how long a connection outlasts silence.
	timeout = 6 * time.Second
	// connectTime is how long two ends take to find each other.
	connectTime = 500 * time.Millisecond
)

// Step lets some time pass. Each write advances by one stage.
func (n *Network) Step(passed time.Duration) {
	for _, i := range n.devices {
		i.waited += passed
		switch {
		case i.isLinked():
			i.waited = 0
			i.setOther(i.peer.status.Disk)
			i.barrier()
			i.resync(passed)
		case i.peer != nil && i.waited >= timeout:
			i.lose(pair.Connecting)
		case i.status.Connection == pair.Connecting && i.waited >= connectTime:
			i.dial()
		}
		i.advance()
	}
}

func (n *Network) at(address netip.AddrPort) *Image {
	for _, i := range n.devices {
		if i.status.Address == address {
			return i
		}
	}
	return nil
}

// Connect implements [pair.Device].
func (i *Image) Connect(l pair.Link) error {
	if !i.status.Exists || i.status.Connection != pair.StandAlone || (l.Discard && i.status.Primary) {
		return errState
	}
	i.link, i.status.Connection, i.waited = l, pair.Connecting, 0
	return nil
}

func (i *Image) isLinked() bool {
	return i.peer != nil && i.peer.peer == i && i.Network.Reaches(i.Machine, i.peer.Machine)
}

// replicates reports whether writes wait for the other disk.
func (i *Image) replicates() bool { return i.peer != nil && i.status.Other > pair.Diskless }

func (i *Image) dial() {
	other := i.Network.at(i.link.Other)
	if other == nil || other.status.Connection != pair.Connecting || other.link.Other != i.status.Address ||
		!i.Network.Reaches(i.Machine, other.Machine) {
		return
	}
	if other.status.Primary {
		i, other = other, i
	}
	if other.status.Primary || i.link.Secret != other.link.Secret || !handshake(i, other) {
		i.status.Connection, other.status.Connection = pair.StandAlone, pair.StandAlone
	}
}

func (i *Image) disconnect() {
	if i.isLinked() {
		i.peer.lose(pair.Connecting)
	}
	i.lose(pair.StandAlone)
}

// DisconnectGracefully ends the connection by agreement. The secondary becomes outdated, and the primary does not freeze.
func (i *Image) DisconnectGracefully() {
	for _, end := range []*Image{i, i.peer} {
		if i.isLinked() && end.peer.status.Primary && end.status.Other == pair.UpToDate && end.status.Disk == pair.UpToDate {
			end.setDisk(pair.Outdated)
		}
	}
	i.disconnect()
}

// lose ends this side of a connection. A primary freezes, unless it knows that the other disk can't take over.
func (i *Image) lose(next pair.Connection) {
	wasConnected := i.peer != nil
	i.peer, i.status.Connection, i.waited = nil, next, 0
	if !wasConnected {
		return
	}
	if i.status.Other == pair.UpToDate || i.status.Other == pair.Diskless {
		i.status.Frozen = i.status.Primary
		i.setOther(pair.Unknown)
	}
	if !i.status.Frozen {
		i.giveUpCopy()
	}
}

// setOther records the state of the other disk. A generation begins if that misses writes from now on.
func (i *Image) setOther(state pair.DiskState) {
	if i.status.Other == state {
		return
	}
	i.status.Other = state
	if i.writeMetadata() {
		i.meta.otherOutdated = state == pair.Inconsistent || state == pair.Outdated
	}

	hasPrimary := i.status.Primary || (i.peer != nil && i.peer.status.Primary)
	switch {
	case state == pair.UpToDate || state == pair.Inconsistent || !hasPrimary || i.meta.Base != 0 || i.status.Disk != pair.UpToDate:
	case i.status.Frozen:
		i.owesUUID = true
	default:
		i.beginGeneration()
	}
}

func (i *Image) resume() {
	if !i.status.Frozen {
		return
	}
	if i.owesUUID {
		i.beginGeneration()
	}
	i.status.Frozen, i.owesUUID = false, false
	i.giveUpCopy()
	i.advance()
}

// giveUpCopy notes the blocks that the other disk may lack.
func (i *Image) giveUpCopy() {
	i.mark(i.unflushed)
	i.unflushed = 0
}

func (i *Image) mark(set BlockSet) {
	if i.hasDisk() {
		i.meta.bitmap |= set
	}
}
