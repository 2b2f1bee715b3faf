package history

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// files are the files of a tier, each named by the Unix milliseconds of its first write. A process appends only to a file that it has
// created, and not after a failed write, so no record follows a torn one. Nothing is synced.
type files struct {
	dir string
	// span is how long a file is appended to, and kept is how long its last record is needed.
	span, kept time.Duration
	// limit is the size of all files in bytes, beyond which the oldest are removed.
	limit int64

	current string // the path to append to, or ""
	begun   time.Time
}

// blockSize is the least that a file takes on a disk, in bytes.
const blockSize = 4096

func (f *files) append(now time.Time, record []byte) error {
	if age := now.Round(0).Sub(f.begun); age < 0 || age >= f.span {
		f.current = ""
	}

	path, flags := f.current, os.O_WRONLY|os.O_APPEND|os.O_CREATE
	if path == "" {
		path, flags, f.begun = filepath.Join(f.dir, strconv.FormatInt(now.UnixMilli(), 10)), flags|os.O_EXCL, now.Round(0)
	}

	f.current = ""
	if err := errors.Join(os.MkdirAll(f.dir, 0o700), f.prune(now, int64(len(record)))); err != nil {
		return err
	}
	file, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(record)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	f.current = path
	return nil
}

// stored is a file that exists. It has no point after end.
type stored struct {
	path string
	end  time.Time
	size int64
}

// list returns the files, the newest first.
func (f *files) list() (list []stored) {
	entries, _ := os.ReadDir(f.dir) // the next write reports the error
	for _, e := range entries {
		ms, misnamed := strconv.ParseInt(e.Name(), 10, 64)
		info, err := e.Info()
		if misnamed == nil && err == nil && info.Mode().IsRegular() {
			list = append(list, stored{filepath.Join(f.dir, e.Name()), time.UnixMilli(ms).Add(f.span), max(info.Size(), blockSize)})
		}
	}
	slices.SortFunc(list, func(a, b stored) int { return b.end.Compare(a.end) })
	return list
}

// prune removes the files that are too old, and those that leave no room for more bytes.
//
// The clock may be wrong, now or at an earlier write. So a file's age is the time that newer files cover, to which a jump adds one span
// at most. Files from the future count as the oldest.
func (f *files) prune(now time.Time, more int64) error {
	list, newer := f.list(), now.Add(f.span)
	if past := slices.IndexFunc(list, func(s stored) bool { return !s.end.After(newer) }); past > 0 {
		list = slices.Concat(list[past:], list[:past])
	}

	size, age := more, time.Duration(0)
	for _, file := range list {
		size += file.size
		needed := size <= f.limit && age <= f.kept
		age, newer = age+min(newer.Sub(file.end).Abs(), f.span), file.end
		if needed {
			continue
		}
		if err := os.Remove(file.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// eachEntry visits the entries of the readable files that may have points after a time, until the context ends.
func (f *files) eachEntry(ctx context.Context, after time.Time, visit func(name, points []byte)) {
	for _, s := range f.list() {
		if s.end.Before(after) || ctx.Err() != nil {
			return
		}
		if file, err := os.Open(s.path); err == nil {
			eachEntry(file, visit)
			file.Close()
		}
	}
}
