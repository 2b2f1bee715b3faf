package checks

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// This file reads only /proc, and never a locked file, whose disk may hang. It ignores errors, since any process may have ended.

const (
	// maxLockWaits bounds the waits that one check follows.
	maxLockWaits = 16
	// searchedDescriptors bounds the descriptors that are read of each process.
	searchedDescriptors = 256
)

// lockWait is a process that is blocked on a file lock.
type lockWait struct {
	// taker is the process that took the lock. It may have ended and left the lock to its parent, as flock(1) does in a script.
	waiter, taker int
	// device and inode identify the file, in the notation of /proc/locks.
	device, inode string
}

// lockLine matches a line of /proc/locks. The waiters of a lock follow it, each with an arrow.
var lockLine = lazy.Regexp(`(?m)^\d+: +(-> )?\S+ +\S+ +\S+ +(-?\d+) (\w+:\w+):(\d+) `)

// FileLocks reports the containers that wait for a file lock which is held outside of their pod. A standby does that on purpose,
// so only `why` shows it. groupOf gives the processes of one container the same text, as [CgroupOf] does.
func FileLocks(containers []Container, groupOf func(pid int) string) (found []*apiv1.Finding) {
	waits := lockWaits()
	if len(waits) == 0 {
		return nil
	}

	byGroup := map[string]Container{}
	for _, c := range containers {
		if p, err := c.Program(); err == nil {
			byGroup[groupOf(p.PID)] = c
		}
	}
	delete(byGroup, "")

	followed := map[string]bool{} // by group
	for _, w := range waits {
		group := groupOf(w.waiter)
		c, ok := byGroup[group]
		if !ok || followed[group] || len(followed) == maxLockWaits || byGroup[groupOf(w.taker)].Pod == c.Pod {
			continue
		}
		followed[group] = true

		pid := w.holder()
		if holder := byGroup[groupOf(pid)]; pid != 0 && holder.Pod != c.Pod {
			found = append(found, c.report(w.describe(c, holder, pid)))
		}
	}
	return found
}

// CgroupOf returns the cgroups of a process, or "" if it has ended.
func CgroupOf(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return string(text)
}

func lockWaits() (waits []lockWait) {
	text, _ := os.ReadFile("/proc/locks")
	taker := 0
	for _, m := range lockLine().FindAllStringSubmatch(string(text), -1) {
		pid, _ := strconv.Atoi(m[2])
		if m[1] == "" {
			taker = pid
		} else {
			waits = append(waits, lockWait{waiter: pid, taker: taker, device: m[3], inode: m[4]})
		}
	}
	return waits
}

// describe returns the finding of the waiting container. holder is zero if the process with the lock is in no container.
func (w lockWait) describe(c, holder Container, pid int) finding.Finding {
	f := finding.Finding{Code: pod.AwaitsLock, Severity: finding.Notice, Figures: map[string]string{finding.FigureEvidence: finding.ForWhy}}

	file := "a file"
	if paths := openFiles(w.waiter, "\nino:\t"+w.inode+"\n"); len(paths) == 1 { // files of two devices may share the number
		if path := quoted(c, paths[0]); path != "" {
			file = strconv.Quote(path)
		}
	}

	who := holder.Pod.String()
	switch {
	case holder.Owner == "":
		who = fmt.Sprintf("process %d of its machine", pid)
		f.Remedy = finding.Advise("See with `ps -fp %d` on the machine what holds the lock, and whether that may end.", pid)
	case holder.Pod.Namespace != c.Pod.Namespace: // its name may be hidden from the reader
		who = fmt.Sprintf("a pod of another namespace (process %d of the machine)", pid)
		f.Remedy = finding.Advise("Unless it should wait, give each pod its own files.")
	case holder.Owner == c.Owner:
		f.Remedy = c.edit("Unless it should wait, give each pod its own files, or run one pod at a time, with %s. " +
			"A rollout stops the old pod first with spec.surge: 0 and spec.unavailable: 1.")
	default:
		f.Remedy = finding.Advise("Unless it should wait, stop %s, or give each its own files.", holder.Owner)
	}
	f.Sentence = fmt.Sprintf("is waiting for a lock on %s, which %s holds", file, who)
	return f
}

// holder returns a process that has the lock, or 0.
func (w lockWait) holder() int {
	lock := fmt.Sprintf(" %d %s:%s ", w.taker, w.device, w.inode)
	for _, pid := range append([]int{w.taker}, numbersIn("/proc", -1)...) {
		if len(openFiles(pid, lock)) > 0 {
			return pid
		}
	}
	return 0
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
