// Package fsync writes files so that they survive a power cut.
package fsync

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// Replace writes a file that only its owner may read. After a crash, the file has either its old or its new content.
// Calls for the same path must not overlap.
func Replace(path string, data []byte) error { return ReplaceWith(path, writing(data)) }

// ReplaceWith is like Replace, and lets write fill the file.
func ReplaceWith(path string, write func(io.Writer) error) error {
	if err := swap(path, write); err != nil {
		return err
	}
	return Dir(filepath.Dir(path))
}

// maxSyncs is how many files ReplaceAll syncs at once. The file system commits those together.
const maxSyncs = 16

// ReplaceAll is like Replace for some files of a directory, by their names. A crash or an error may leave any of them as it was.
func ReplaceAll(dir string, files map[string][]byte) error {
	var g errgroup.Group
	g.SetLimit(maxSyncs)
	for name, data := range files {
		g.Go(func() error { return swap(filepath.Join(dir, name), writing(data)) })
	}
	return errors.Join(g.Wait(), Dir(dir))
}

func writing(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// swap replaces a file without syncing its directory.
func swap(path string, write func(io.Writer) error) error {
	next := path + ".new"
	if err := Create(next, write); err != nil {
		os.Remove(next)
		return err
	}
	return os.Rename(next, path)
}

// Create creates or replaces a file that only its owner may read, lets write fill it, and syncs it.
func Create(path string, write func(io.Writer) error) error {
	os.Remove(path) // it may be a link, or have another owner or mode
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Sync(), f.Close())
}

// Dir syncs a directory, which makes the names of its files durable.
func Dir(path string) error {
	if runtime.GOOS == "windows" {
		return nil // it refuses to sync a directory
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Probe returns an error if the file system of an existing file has stopped or has become read-only, as it does after
// errors of its disk. It causes no I/O. It reports neither a full disk nor a missing file.
func Probe(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err == nil {
		err = f.Close()
	}
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) {
		return err
	}
	return nil
}
