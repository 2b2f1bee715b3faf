package pairtest

import (
	"math/bits"
	"slices"
	"time"

	"starling.dev/starling/feature/volumes/pair"
)

// justCreated is the current UUID of new metadata.
const justCreated = 4

type uuids struct {
	pair.UUIDs
	history [2]uint64 // the last bases
}

func (u *uuids) setBase(base uint64) {
	if u.Base != 0 {
		u.history = [2]uint64{u.Base, u.history[0]}
	}
	u.Base = base
}

func (u *uuids) remembers(id uint64) bool { return id != 0 && slices.Contains(u.history[:], id) }

func (n *Network) newUUID() uint64 {
	n.lastUUID++
	return justCreated + n.lastUUID
}

func (i *Image) beginGeneration() {
	if i.writeMetadata() {
		i.meta.UUIDs = pair.UUIDs{Current: i.Network.newUUID(), Base: i.meta.Current}
	}
}

// handshake connects two ends, of which only a may be a primary. It returns false if they refuse each other.
func handshake(a, b *Image) bool {
	source, isFull, ok := chooseSource(a, b)
	switch {
	case !ok || (source == b && a.status.Primary) || b.layout.Length < a.status.Size:
		return false
	case source != nil && source.status.Disk == pair.Inconsistent:
		return false
	case source == nil && b.doubted && a.owesUUID: // it goes on alone, and then connects again
		a.resume()
		return true
	}

	a.peer, b.peer = b, a
	agreeOnSize(a, b)
	for _, end := range []*Image{a, b} {
		end.status.Connection, end.status.Frozen, end.owesUUID, end.link.Discard, end.waited = pair.Connected, false, false, false, 0
	}
	if source != nil {
		source.beginResync(isFull)
	}
	for _, end := range []*Image{a, b} {
		if end.status.Disk >= pair.Outdated {
			end.setDisk(pair.UpToDate)
		}
		end.peer.setOther(end.status.Disk)
	}
	return true
}

// chooseSource returns the disk that overwrites the other one, or nil if they count as equal.
func chooseSource(a, b *Image) (source *Image, isFull, ok bool) {
	if !a.hasDisk() || !b.hasDisk() {
		return nil, false, a.hasDisk() || (b.status.Disk == pair.UpToDate && a.meta.Current == b.meta.Current)
	}

	source, isFull = newer(a, b)
	isSplit := source == nil && a.meta.Current != b.meta.Current
	sharesBase := a.meta.Base != 0 && a.meta.Base == b.meta.Base
	either := func(isA bool) *Image { return map[bool]*Image{true: a, false: b}[isA] }
	sharesPast := slices.ContainsFunc(a.meta.history[:], func(id uint64) bool { return slices.Contains(b.meta.history[:], id) })
	switch {
	case isSplit && !sharesBase && !sharesPast:
		return nil, false, false
	case (a.status.Disk == pair.Inconsistent) != (b.status.Disk == pair.Inconsistent):
		return either(b.status.Disk == pair.Inconsistent), isFull || (isSplit && !sharesBase), true
	case isSplit:
		return either(b.link.Discard), false, a.link.Discard != b.link.Discard
	}
	return source, isFull, true
}

// newer returns the disk whose UUIDs continue those of the other one, or nil.
func newer(a, b *Image) (source *Image, isFull bool) {
	for _, ends := range [][2]*Image{{b, a}, {a, b}} {
		own, other := &ends[0].meta, &ends[1].meta
		switch {
		case own.Current == other.Current:
			if own.Base != 0 && other.Base == 0 {
				return ends[0], false
			}
		case other.Current == justCreated:
			return ends[0], true
		case own.Base == other.Current:
			return ends[0], false
		case own.remembers(other.Current):
			return ends[0], true
		}
	}

	switch {
	case a.meta.Current != b.meta.Current || (!a.meta.crashed && !b.meta.crashed):
		return nil, false
	case a.status.Primary || a.meta.crashed:
		return a, false
	}
	return b, false
}

func (i *Image) beginResync(isFull bool) {
	target := i.peer
	target.setDisk(pair.Inconsistent)
	if !i.writeMetadata() || !target.hasDisk() {
		return
	}

	i.mark(target.meta.bitmap)
	if isFull {
		i.mark(AllBlocks)
	}
	i.meta.setBase(i.Network.newUUID())
	target.meta.bitmap, target.meta.UUIDs = i.meta.bitmap, pair.UUIDs{Current: i.meta.Base}
	i.status.Connection, target.status.Connection, i.credit = pair.Syncing, pair.Syncing, 0
	if i.Network.Resyncing != nil {
		i.Network.Resyncing(i, target, isFull)
	}
}

// resync lets a source send its next block. Nothing flushes that.
func (i *Image) resync(passed time.Duration) {
	if !i.hasDisk() || !i.replicates() {
		i.status.Connection = pair.Connected
	}
	i.credit += passed
	if i.status.Connection != pair.Syncing || i.status.Disk != pair.UpToDate || i.credit < i.Network.BlockTime {
		return
	}

	i.credit = 0
	target, block := i.peer, bits.TrailingZeros8(uint8(i.meta.bitmap))
	switch {
	case i.Fault == FailsAll:
		i.setDisk(pair.Diskless)
	case i.meta.bitmap == 0:
		i.endResync()
	case target.store(block, i.Cached[block], false):
		i.meta.bitmap &^= 1 << block
		target.meta.bitmap &^= 1 << block
	}
}

func (i *Image) endResync() {
	target := i.peer
	if !i.writeMetadata() || !target.writeMetadata() {
		return
	}
	if i.Network.MetadataFlushes {
		target.Flush()
	}
	i.meta.setBase(0)
	target.meta.uuids = i.meta.uuids
	for _, end := range []*Image{i, target} {
		end.status.Connection, end.meta.crashed = pair.Connected, false
	}
	target.setDisk(pair.UpToDate)
}
