package history

import (
	"context"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/mirror"
)

// A database reuses the files of its write-ahead log, and syncs each small write to them. If those are shared, each commit also waits
// for the file system's own log, which costs PostgreSQL two fifths of its speed. So their objects get blocks of their own.

// logDirs are the names of the directories of such logs.
var logDirs = []string{"pg_wal", "pg_xlog", "#innodb_redo"}

func isLog(f mirror.File) bool {
	return f.HasContent() && slices.Contains(logDirs, path.Base(path.Dir(f.Path)))
}

// isRenamedLog reports whether a file of a log has the content of its earlier version. Its blocks can't tell.
func isRenamedLog(f, was *mirror.File) bool {
	return isLog(*f) && was.Stamp.Changed > 0 && f.Modified == was.Modified && f.Size == was.Size
}

// ReleaseLogs stops sharing blocks with the files of write-ahead logs, as long as hasRoom holds. It skips the file that is being written,
// since each snapshot would copy all of that.
func (r *Reader) ReleaseLogs(ctx context.Context, hasRoom func() bool) {
	var logs []mirror.File
	written := map[string]int64{} // the last time of modification, by directory
	for _, f := range r.Files {
		if isLog(f) {
			logs = append(logs, f)
			written[path.Dir(f.Path)] = max(written[path.Dir(f.Path)], f.Modified)
		}
	}

	for _, f := range logs {
		for _, p := range r.Parts[f.Path] {
			if f.Modified < written[path.Dir(f.Path)] && ctx.Err() == nil && hasRoom() {
				r.history.unshare(p)
			}
		}
	}
}

// unshare gives a part blocks of its own. After a failure, it only shares them still.
func (h *History) unshare(p part) {
	f, err := os.OpenFile(h.objectFile(p.Object), os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	if unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_UNSHARE_RANGE, p.Range.From, p.Range.Len()) == nil {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // it only frees memory
	}
}
