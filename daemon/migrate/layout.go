package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/peer/store"
)

// Aside is the directory within a migrated data directory that holds the old files, unchanged.
const Aside = "format1"

// The directories for the new files, before and after the migration is committed.
const (
	partialDir = "migration.partial"
	readyDir   = "migration.ready"
)

// Names within a data directory.
const (
	storeDir    = "store"
	volumesDir  = "volumes"
	keptDir     = "volumes/kept"
	releasedDir = "volumes/released"
	machineKey  = "machine.key"
	rootKey     = "root.key"
	peerTable   = "peers.json"
)

// The beginnings of a store's file FORMAT.
const (
	header1 = "starling store\nversion: 1\n"
	header2 = "starling store\nversion: 2\n"
)

// Is reports whether a data directory has format 1.
func Is(dir string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, storeDir, "FORMAT")) // store.Open reports the error
	return bytes.HasPrefix(text, []byte(header1))
}

// lockStore takes the lock that a peer of either release holds. Closing the file releases it.
func lockStore(dir string) (*os.File, error) {
	f, err := os.Open(filepath.Join(dir, storeDir))
	if err != nil {
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		f.Close()
		return nil, fmt.Errorf("%w: stop the peer that uses it (%w)", store.ErrInUse, err)
	}
	return f, nil
}

// checkLayout refuses a directory whose old files can't be moved aside, or would change their disk.
func checkLayout(dir string) error {
	aside := filepath.Join(dir, Aside)
	if exists(filepath.Join(dir, readyDir)) && exists(filepath.Join(aside, storeDir)) {
		return refuse(dir, "the old program has made a new store during an interrupted migration; move %s away", filepath.Join(dir, storeDir))
	}
	if entries, _ := os.ReadDir(aside); len(entries) > 0 {
		return refuse(dir, "%s is in the way of its migration; move that away", aside)
	}

	for _, name := range []string{storeDir, "pods", volumesDir, keptDir, releasedDir} {
		path := filepath.Join(dir, name)
		var stat unix.Statx_t
		err := unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, 0, &stat)
		if err != nil {
			continue
		}

		mounted := stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
		linked := stat.Mode&unix.S_IFMT == unix.S_IFLNK
		if mounted || (linked && (onOtherDisk(path, dir) || !exists(path))) {
			return refuse(dir, "%s is a mount point or a link to another disk, where the migration can't leave its data; "+
				"move the whole data directory to that disk, with %s as a plain directory in it (see %s)", path, name, guide)
		}
	}
	return nil
}

// exists reports whether a path leads to a file. It is true after any other error, which the next use reports.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// discard removes the files of an earlier attempt. The old program may have written since they were built.
func discard(dir string) error {
	partial := filepath.Join(dir, partialDir)
	if err := os.RemoveAll(partial); err != nil {
		return err
	}

	// The rename keeps a crash from leaving half a commit.
	err := os.Rename(filepath.Join(dir, readyDir), partial)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := fsync.Dir(dir); err != nil {
		return err
	}
	return os.RemoveAll(partial)
}

// Finish completes a swap that a crash has interrupted. Call it before anything else uses the data directory. It
// leaves a directory of format 1 alone, since the old program may have written to it; [Migrate] begins again there.
func Finish(dir string) error {
	if Is(dir) {
		return nil
	}
	return install(dir)
}

// install swaps the committed files in, if there are any. Its lock keeps other processes out once the old store has moved.
func install(dir string) error {
	ready, err := os.Open(filepath.Join(dir, readyDir))
	if err != nil {
		return nil // there is none, or the caller is about to find that the directory is unusable
	}
	defer ready.Close()

	err = unix.Flock(int(ready.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err != nil {
		return fmt.Errorf("%w: another process is migrating it (%w)", store.ErrInUse, err)
	}
	if err := swap(dir, os.Rename); err != nil {
		return fmt.Errorf("finish the migration of %s: %w", dir, err)
	}
	return nil
}

// swap moves each old file aside and its replacement into place. It can be repeated after any step.
func swap(dir string, rename func(from, to string) error) error {
	ready, aside := filepath.Join(dir, readyDir), filepath.Join(dir, Aside)
	entries, err := os.ReadDir(ready)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return err
	}

	// The store goes first, so that the old program refuses the directory before it lacks its volumes.
	names := []string{storeDir}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	move := func(from, to, name string) error {
		err := rename(filepath.Join(from, name), filepath.Join(to, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return errors.Join(err, fsync.Dir(to), fsync.Dir(from))
	}
	for _, name := range names {
		if _, err := os.Lstat(filepath.Join(ready, name)); errors.Is(err, fs.ErrNotExist) {
			continue // it is in place
		}
		if err := move(dir, aside, name); err != nil {
			return err
		}
		if err := move(ready, dir, name); err != nil {
			return err
		}
	}

	if err := move(dir, aside, peerTable); err != nil {
		return err
	}
	return errors.Join(os.Remove(ready), fsync.Dir(dir))
}
