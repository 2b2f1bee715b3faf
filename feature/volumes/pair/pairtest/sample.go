package pairtest

import "starling.dev/starling/feature/volumes/pair"

// Sample is the part of [Stored] that DRBD and the file system write, in a form that JSON can hold.
type Sample struct {
	Blocks Blocks
	Layout pair.Layout

	UUIDs                           pair.UUIDs
	History                         [2]uint64
	Disk                            pair.DiskState
	Size                            int64
	Bitmap, Active                  BlockSet
	Primary, Crashed, OtherOutdated bool
}

// Sample returns the durable blocks and the metadata.
func (s Stored) Sample() Sample {
	m := s.meta
	return Sample{
		Blocks: s.Durable, Layout: s.layout,
		UUIDs: m.UUIDs, History: m.history, Disk: m.disk, Size: m.size, Bitmap: m.bitmap, Active: m.active,
		Primary: m.primary, Crashed: m.crashed, OtherOutdated: m.otherOutdated,
	}
}

// Restore gives an image without a device the disk of a sample.
func (i *Image) Restore(s Sample) {
	i.Medium, i.layout = Medium{Cached: s.Blocks, Durable: s.Blocks}, s.Layout
	i.meta = metadata{
		uuids: uuids{s.UUIDs, s.History}, disk: s.Disk, size: s.Size, bitmap: s.Bitmap, active: s.Active,
		primary: s.Primary, crashed: s.Crashed, otherOutdated: s.OtherOutdated,
	}

	// No new UUID may repeat one of the sample.
	i.Network.lastUUID = max(i.Network.lastUUID, s.UUIDs.Current, s.UUIDs.Base, s.History[0])
}
