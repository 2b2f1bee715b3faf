package mirror

import (
	"math"

	"golang.org/x/sys/unix"
)

const (
	// page is the unit in which file systems usually give out space, and inodeSize the most that they take for an empty file.
	page, inodeSize = 4 << 10, 512
	// patchOverhead is the most that a patch takes in a journal beside its data, in bytes.
	patchOverhead = 32
)

// growth estimates the space that an update takes, and asks [Target.CheckSpace] before it is taken. It does not rely on the
// sender's figures for the used space.
type growth struct {
	update *update
	check  func(lasting, journal int64) error
	// journaled means that the target grows only when the journal is applied.
	journaled bool
	// pending is by how many bytes the target will grow then. It is negative if the target shrinks.
	pending int64
	// taken is the space that the patches so far have added to each file, by index.
	taken map[int]int64
}

// metadata estimates the space that a file takes beside its content.
func (f File) metadata() int64 {
	bytes := int64(inodeSize + f.text())
	if f.kind() == unix.S_IFDIR || f.kind() == unix.S_IFLNK || len(f.Attrs) > 0 {
		bytes += page
	}
	return bytes
}

// addList accounts for the files that are created and removed, and for the list in the journal.
func (g *growth) addList() error {
	if g.check == nil {
		return nil
	}
	for _, f := range g.update.old { // the order has no effect
		g.pending -= f.metadata() + f.Used
	}
	var list int64
	for _, f := range g.update.files {
		g.pending += f.metadata()
		if !f.Fresh {
			g.pending += g.update.old[f.Path].Used
		}
		list += int64(f.text() + len(f.Holes)*holeCost)
	}
	return g.checkWith(list)
}

// addPatch accounts for a patch. A file can't grow by more than the part of its size that has no blocks yet.
func (g *growth) addPatch(p patch) error {
	if g.check == nil || p.Vanished {
		return nil
	}
	f := g.update.files[p.File]
	unused := min(f.Size, math.MaxInt64-page) // rounding it up must not overflow
	if !f.Fresh {
		unused = max(unused-g.update.old[f.Path].Used, 0)
	}

	touched := (p.At+int64(len(p.Data))-1)/page - p.At/page + 1
	more := min(touched, (unused-g.taken[p.File]+page-1)/page) * page
	g.taken[p.File] += more
	g.pending += more
	return g.checkWith(int64(len(p.Data)))
}

// checkWith checks the space for the pending growth, and for some bytes that a journal would get.
func (g *growth) checkWith(journal int64) error {
	needed := max(g.pending, 0)
	if !g.journaled {
		g.pending = 0 // the next check finds it on the disk
		return g.check(needed, 0)
	}
	return g.check(needed, journal)
}
