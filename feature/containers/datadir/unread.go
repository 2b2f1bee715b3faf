package datadir

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// maxWatched bounds the files of one mount that are watched.
const maxWatched = 64

// Watched is a [Dir] that knows which of the files that it has written were never opened. A read-only mount keeps no access times,
// so it has a watch of inotify on each new file, which the kernel removes at the first open.
type Watched struct {
	Dir

	mu     sync.Mutex
	fd     int // of inotify
	opened bool
}

// Write implements host.Data.
func (w *Watched) Write(id host.DataID, c host.Content) error {
	if len(c.Mounts) == 0 {
		return w.Dir.Write(id, c)
	}

	opened, watched := map[uint64]bool{}, w.watched()
	for mount := range c.Mounts {
		eachFile(w.MountDir(id, mount), func(_ string, inode uint64) { opened[inode] = !watched[inode] })
	}
	if err := w.Dir.Write(id, c); err != nil {
		return err
	}

	for mount := range c.Mounts {
		eachFile(w.MountDir(id, mount), func(path string, inode uint64) {
			if !opened[inode] { // the write itself has read the old files
				w.watch(path)
			}
		})
	}
	return nil
}

// watch ignores errors, such as those at the kernel's limits. The file then counts as opened.
func (w *Watched) watch(path string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if !w.opened {
		fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
		if err != nil {
			return
		}
		w.fd, w.opened = fd, true
	}

	var events [4096]byte
	for err := error(nil); err == nil; { // nothing needs them, and they take the kernel's memory
		_, err = unix.Read(w.fd, events[:])
	}
	_, _ = unix.InotifyAddWatch(w.fd, path, unix.IN_OPEN|unix.IN_ONESHOT|unix.IN_DONT_FOLLOW)
}

var watchedInode = regexp.MustCompile(`(?m)^inotify wd:\S+ ino:([0-9a-f]+) `)

// watched returns the inodes that still have a watch.
func (w *Watched) watched() map[uint64]bool {
	w.mu.Lock()
	var info []byte
	if w.opened {
		info, _ = os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", w.fd)) // without it, all count as opened
	}
	w.mu.Unlock()

	watched := map[uint64]bool{}
	for _, m := range watchedInode.FindAllSubmatch(info, -1) {
		inode, _ := strconv.ParseUint(string(m[1]), 16, 64) // the pattern admits only digits
		watched[inode] = true
	}
	return watched
}

// Unopened returns a function that lists the files of a mount that nobody has opened so far. The names are relative and sorted.
func (w *Watched) Unopened() func(id host.DataID, mount string) []string {
	watched := w.watched()
	return func(id host.DataID, mount string) (names []string) {
		dir := w.MountDir(id, mount)
		eachFile(dir, func(path string, inode uint64) {
			if watched[inode] {
				names = append(names, path[len(dir)+1:])
			}
		})
		slices.Sort(names)
		return names
	}
}

// Close ends all watches.
func (w *Watched) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.opened {
		return nil
	}
	w.opened = false
	return unix.Close(w.fd)
}

// eachFile visits the first regular files below a directory, which need not exist.
func eachFile(dir string, visit func(path string, inode uint64)) {
	left := maxWatched
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return nil
		}
		if info, err := e.Info(); err == nil {
			visit(path, info.Sys().(*syscall.Stat_t).Ino)
		}

		left--
		if left == 0 {
			return fs.SkipAll
		}
		return nil
	})
}
