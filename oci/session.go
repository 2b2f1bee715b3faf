package oci

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A session is killed in rounds. The pause between them lets parents collect their children.
const (
	sessionRounds = 20
	sessionPause  = 10 * time.Millisecond
)

// sessionMember is a process of a session.
type sessionMember struct {
	pid, parent int
	zombie      bool
}

// killSession kills a command and the processes that it has started. The OCI runtime makes each command the leader of a
// session. first is the container's first process.
//
// Children die before their parents. An orphan would stay a zombie, and count against the container's limit, since few
// first processes collect orphans. In the last round, parents die too.
func killSession(leader, first uint32) {
	if leader == 0 || leader == first || !sameProcessNamespace(leader, first) {
		return // it has ended, or runs in a sandbox whose processes this kernel doesn't see
	}

	for round := 1; round <= sessionRounds; round++ {
		members := membersOf(leader)
		if len(members) == 0 {
			return
		}

		isParent := map[int]bool{}
		for _, m := range members {
			isParent[m.parent] = true
		}
		for _, m := range members {
			if !m.zombie && (!isParent[m.pid] || round == sessionRounds) {
				_ = unix.Kill(m.pid, unix.SIGKILL) // it may have ended
			}
		}
		time.Sleep(sessionPause)
	}
}

func sameProcessNamespace(a, b uint32) bool {
	ours, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", a))
	theirs, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", b))
	return err == nil && ours == theirs
}

// allProcesses returns the IDs of the machine's processes.
func allProcesses() (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// membersOf returns the processes of a session.
func membersOf(session uint32) (list []sessionMember) {
	for _, pid := range allProcesses() {
		if sid, err := unix.Getsid(pid); err != nil || sid != int(session) {
			continue
		}

		// The state and the parent follow the program's name, which is in brackets and may contain anything.
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if len(fields) >= 2 {
			parent, _ := strconv.Atoi(fields[1])
			list = append(list, sessionMember{pid: pid, parent: parent, zombie: fields[0] == "Z"})
		}
	}
	return list
}
