package checks

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// This file notices volumes that lose their files. A program often fills one again between two looks, with the same names and inode
// numbers, so files are told apart by their birth times.

// lossAge is how long the loss of a volume's files is reported.
const lossAge = time.Hour

// writerStart is how long after a container's start a loss may be the work of its entry point.
const writerStart = 5 * time.Minute

// contents describes a volume's files at the last look.
type contents struct {
	version string
	// modified is the last change of the volume's directory or of one at its top. Birth times are read only when it changes.
	modified time.Time
	// births holds the birth times of some files, by relative path. They are zero if the file system has none.
	births map[string]unix.StatxTimestamp
	// database says that births has the files that mark databases, which no server replaces. Otherwise it has the top entries.
	database bool
	// writer is the ID of the first container that mounts the volume, and restarts is its count of restarts.
	writer   string
	restarts int64

	// lost is when all files were last found gone, or zero. lostDatabase is the value that database had then.
	lost         time.Time
	lostDatabase bool
	// unplanned says that the writer had run for writerStart, or had failed. At a planned start, a replica may copy its database again.
	unplanned bool
}

// update compares a volume's files with those of the last look.
func (c *contents) update(dir string, top file, entries []file, writer Container, now time.Time) {
	before := *c
	c.writer, c.restarts, c.modified = writer.ID, writer.Restarts, top.modified
	for _, e := range entries {
		if e.mode.IsDir() && e.modified.After(c.modified) {
			c.modified = e.modified
		}
	}
	if c.modified.Equal(before.modified) {
		return
	}

	hidesWorseLoss := !before.database && c.lostDatabase && now.Sub(c.lost) < lossAge
	if !hidesWorseLoss && allGone(dir, before.births) {
		wasRunning := c.writer == before.writer && now.Sub(writer.Started) >= writerStart
		c.lost, c.lostDatabase = now, before.database
		c.unplanned = !writer.Batch && (wasRunning || c.restarts > before.restarts)
	}

	names := databaseMarkers(dir, entries)
	c.births, c.database = map[string]unix.StatxTimestamp{}, len(names) > 0
	if !c.database && slices.ContainsFunc(entries, file.isLasting) {
		for _, e := range entries {
			names = append(names, e.name)
		}
	}
	for _, name := range names {
		if born, err := birthOf(path.Join(dir, name)); err == nil {
			c.births[name] = born
		}
	}
}

// isLasting reports whether programs change a file in place. They save many other files by replacing them.
func (f file) isLasting() bool {
	return f.mode.IsDir() || slices.Contains(sqliteEndings, path.Ext(f.name))
}

// allGone reports whether there were files, and each was removed or replaced.
func allGone(dir string, births map[string]unix.StatxTimestamp) bool {
	for name, before := range births { // the order has no effect
		born, err := birthOf(path.Join(dir, name))
		gone := errors.Is(err, unix.ENOENT) || (err == nil && born != before)
		if !gone {
			return false
		}
	}
	return len(births) > 0
}

func birthOf(name string) (unix.StatxTimestamp, error) {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &stat)
	return stat.Btime, err
}

// emptied reports a recent loss. Files other than a database server's may be those of a cache, so only `why` shows their loss.
func (c *contents) emptied(m mount, now time.Time) []mountFinding {
	if now.Sub(c.lost) >= lossAge {
		return nil
	}

	f := finding.Finding{
		Code: pod.VolumeEmptied, Severity: finding.Notice, Since: c.lost, Figures: map[string]string{"volume": m.Volume.String()},
		Sentence: fmt.Sprintf("has lost the database in %s: its files were removed, and any database at %q is a new one", m.Volume, m.Path),
		Remedy: finding.Run("Unless that was intended, stop the writers and restore the data. %s says whether there is a backup.",
			"peer why "+m.Volume.String()),
	}
	switch {
	case !c.lostDatabase:
		f.Sentence = fmt.Sprintf("no longer has the earlier files of %s at %q: they were removed or replaced", m.Volume, m.Path)
		f.Figures[finding.FigureEvidence] = finding.ForWhy
	case c.unplanned:
		f.Severity = finding.Warning
	}
	return []mountFinding{{f, m.of}}
}
