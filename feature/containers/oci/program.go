package oci

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Program is the state of a container's main process.
type Program struct {
	PID int
	// Stopped says that a signal such as SIGSTOP has stopped it.
	Stopped bool
	// UID and Groups decide its access to files. The first group is its primary one.
	UID    uint32
	Groups []uint32
	// OverridesModes says that it has CAP_DAC_OVERRIDE, as root has by default.
	OverridesModes bool
}

// Program returns the container's main process. It fails if that has ended.
func (c Running) Program() (Program, error) {
	pid := c.PID
	if c.Reaper {
		pid = firstChild(pid)
	}

	status, err := readKernelFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return Program{}, err
	}
	member, _ := readKernelFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if !strings.Contains(member, c.cgroup()) { // another process has got its number
		return Program{}, os.ErrProcessDone
	}
	return parseProgram(pid, status), nil
}

// firstChild returns the child of a process that has the lowest number, or 0. The reaper's other children are orphans, which are younger.
func firstChild(pid int) int {
	all := children(pid)
	if len(all) == 0 {
		return 0
	}
	return int(slices.Min(all))
}

func children(pid int) (all []uint32) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, file := range threads {
		text, _ := os.ReadFile(file) // a thread that has ended has no children
		all = append(all, parseIDs(string(text))...)
	}
	return all
}

// parseProgram parses /proc/PID/status. procfs leaves out the state and the groups.
func parseProgram(pid int, status string) Program {
	const fileSystemID = 3 // after the real, the effective and the saved one

	p := Program{PID: pid}
	for line := range strings.Lines(status) {
		name, value, _ := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		switch name {
		case "State":
			p.Stopped = strings.HasPrefix(value, "T")
		case "Uid":
			if ids := parseIDs(value); len(ids) > fileSystemID {
				p.UID = ids[fileSystemID]
			}
		case "Gid":
			if ids := parseIDs(value); len(ids) > fileSystemID {
				p.Groups = append(p.Groups, ids[fileSystemID])
			}
		case "Groups":
			p.Groups = append(p.Groups, parseIDs(value)...)
		case "CapEff":
			set, _ := strconv.ParseUint(value, 16, 64)
			p.OverridesModes = set&(1<<unix.CAP_DAC_OVERRIDE) != 0
		}
	}
	return p
}

func parseIDs(text string) (ids []uint32) {
	for word := range strings.FieldsSeq(text) {
		if id, err := strconv.ParseUint(word, 10, 32); err == nil {
			ids = append(ids, uint32(id))
		}
	}
	return ids
}

// LayerDir returns the machine's directory with the files that the container has written outside of its mounts, or "".
func (c Running) LayerDir() string {
	mounts, _ := os.ReadFile(fmt.Sprintf("/proc/%d/mountinfo", c.PID)) // it may have ended
	// A container that may mount could name any directory here.
	if dir := upperDir(string(mounts)); dir == filepath.Clean(dir) && snapshotDir.MatchString(dir) {
		return dir
	}
	return ""
}

// snapshotDir matches the writable layers of containerd.
var snapshotDir = regexp.MustCompile(`^/.*/io\.containerd\.snapshotter\.v1\.overlayfs/snapshots/[0-9]+/fs$`)

// upperDir returns the upper directory of the overlay at "/" in /proc/PID/mountinfo, or "".
func upperDir(mountinfo string) string {
	const mountPoint = 4
	unescape := strings.NewReplacer(`\040`, " ", `\054`, ",", `\134`, `\`)

	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		if len(fields) <= mountPoint || fields[mountPoint] != "/" {
			continue
		}
		for option := range strings.SplitSeq(fields[len(fields)-1], ",") {
			if dir, ok := strings.CutPrefix(option, "upperdir="); ok {
				return unescape.Replace(dir)
			}
		}
		break
	}
	return ""
}
