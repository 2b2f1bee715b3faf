package files

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// This file reads only /proc, and never a locked file, whose disk may hang. It ignores errors, since any process may have ended.

// searchedDescriptors bounds the descriptors that are read of each process.
const searchedDescriptors = 256

// LockWait is a process that is blocked on a file lock.
type LockWait struct {
	// Taker is the process that took the lock. It may have ended and left the lock to its parent, as flock(1) does in a script.
	Waiter, Taker int
	// device and inode identify the file, in the notation of /proc/locks.
	device, inode string
}

// lockLine matches a line of /proc/locks. The waiters of a lock follow it, each with an arrow.
var lockLine = lazy.Regexp(`(?m)^\d+: +(-> )?\S+ +\S+ +\S+ +(-?\d+) (\w+:\w+):(\d+) `)

// LockWaits returns those of the whole machine.
func LockWaits() (waits []LockWait) {
	text, _ := os.ReadFile("/proc/locks")
	if !bytes.Contains(text, []byte("->")) {
		return nil
	}

	taker := 0
	for _, m := range lockLine().FindAllStringSubmatch(string(text), -1) {
		pid, _ := strconv.Atoi(m[2])
		if m[1] == "" {
			taker = pid
		} else {
			waits = append(waits, LockWait{Waiter: pid, Taker: taker, device: m[3], inode: m[4]})
		}
	}
	return waits
}

// Holder returns a process that has the lock, or 0.
func (w LockWait) Holder() int {
	lock := fmt.Sprintf(" %d %s:%s ", w.Taker, w.device, w.inode)
	for _, pid := range append([]int{w.Taker}, numbersIn("/proc", -1)...) {
		if len(openFiles(pid, lock)) > 0 {
			return pid
		}
	}
	return 0
}

// Path returns the path of the file as the waiting process sees it, or "".
func (w LockWait) Path() string {
	paths := openFiles(w.Waiter, "\nino:\t"+w.inode+"\n")
	if len(paths) != 1 { // files of two devices may share the number
		return ""
	}
	return paths[0]
}

// CgroupOf returns the cgroups of a process, or "" if it has ended.
func CgroupOf(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return string(text)
}

// openFiles returns the paths of a process's first descriptors whose fdinfo contains a text, each once.
func openFiles(pid int, text string) (paths []string) {
	for _, fd := range numbersIn(fmt.Sprintf("/proc/%d/fdinfo", pid), searchedDescriptors) {
		info, _ := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", pid, fd))
		if !strings.Contains(string(info), text) {
			continue
		}
		if path, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, fd)); err == nil && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// numbersIn returns the numeric names among the first entries of a directory. A limit of -1 means all.
func numbersIn(path string, limit int) (numbers []int) {
	dir, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer dir.Close()

	names, _ := dir.Readdirnames(limit)
	for _, name := range names {
		if n, err := strconv.Atoi(name); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}
