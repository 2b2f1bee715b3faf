package facts

import (
	"time"

	"starling.dev/starling/feature/diagnose/facts/files"
	"starling.dev/starling/feature/diagnose/rules/storage"
	"starling.dev/starling/feature/volumes"
)

// volumeLook is the snapshot of a volume, with the state that the next look needs.
type volumeLook struct {
	storage.Volume
	version   string
	measured  time.Time // by measureVolume
	databases databaseHistory
}

// readVolume is the [volumeReader] for the cheap parts.
func readVolume(v heldVolume, u volumes.Usage, earlier volumeLook, now time.Time) volumeLook {
	look := volumeLook{Volume: v.Volume, databases: earlier.databases}
	look.Used, look.FullBelow = u.Used, u.FullBelow
	if u.Snapshot { // the usage includes it
		look.Used = earlier.Used
	}
	if len(v.writers) == 0 {
		return look
	}
	top, err := files.ReadTop(u.Dir)
	if err != nil {
		return look // the volume's steps report that
	}

	look.Top, look.Entries, look.Inodes = top.Dir, top.Entries, top.Inodes
	look.Loss = look.databases.update(top, v.writers[0], now)
	look.Databases = len(look.databases.known)
	for i, c := range v.writers {
		if p, err := c.process.Program(); err == nil && !c.sandboxed {
			look.Mounts[i].User = &storage.User{UID: p.UID, Groups: p.Groups, OverridesModes: p.OverridesModes}
		}
	}
	return look
}

// measureVolume is the [volumeReader] for the costly parts.
func measureVolume(v heldVolume, u volumes.Usage, earlier volumeLook, now time.Time) volumeLook {
	const reuse = 15 * time.Second // each `why` asks for all volumes of the machine
	if now.Sub(earlier.measured) < reuse {
		return earlier
	}

	look := volumeLook{Volume: v.Volume, measured: now}
	look.Files = files.Measure(u.Dir)
	top, err := files.ReadTop(u.Dir)
	for i, c := range v.writers {
		m := &look.Mounts[i]
		switch {
		case err != nil || c.sandboxed || c.setup.IsBelowShare(m.Path):
		case len(top.Entries) == 0:
			m.Layer = files.Measure(c.process.LayerDir())
		default:
			m.Outdated = c.process.Overridden(m.Path)
		}
	}
	return look
}

// databaseHistory notices that the databases of a volume are gone. The zero value knows none.
type databaseHistory struct {
	// known is read again only when modified, the [files.Top.Modified] of the last look, changes.
	known    files.Databases
	modified time.Time
	// restarts is that of the writing container at the last look.
	restarts int64
	// lost is the time of the look that found the last loss, or zero.
	lost time.Time
	loss storage.Loss
}

// update records a look, and returns the last loss, or nil.
func (h *databaseHistory) update(top files.Top, writer runningContainer, now time.Time) *storage.Loss {
	if !top.Modified.Equal(h.modified) {
		if top.HasLost(h.known) {
			h.lost, h.loss = now, storage.Loss{Uptime: writer.Age, Crashed: writer.restarts > h.restarts}
		}
		h.known, h.modified = top.Databases(), top.Modified
	}
	h.restarts = writer.restarts

	if h.lost.IsZero() {
		return nil
	}
	loss := h.loss
	loss.Age = now.Sub(h.lost)
	return &loss
}
