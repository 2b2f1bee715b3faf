package oci

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// A session is killed in rounds. The pause between them lets parents collect their children.
const (
	sessionRounds = 200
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
// All are stopped before any is killed, so that none acts on the end of another: a shell would run its next command, and the reader of a
// pipe would take a part for the whole. Children then die before their parents, which collect them (zombies.go).
// In the last round, all die.
func killSession(leader, first uint32) {
	if !isVisible(leader, first) {
		return
	}

	_ = unix.Kill(-int(leader), unix.SIGSTOP) // most sessions have only this group
	stopped, collecting := map[int]bool{}, map[int]bool{}
	for round := 1; round <= sessionRounds; round++ {
		members := membersOf(leader)
		living := slices.DeleteFunc(slices.Clone(members), func(m sessionMember) bool { return m.zombie })
		if len(living) == 0 {
			return
		}

		allStopped := stopMembers(living, stopped)
		for _, m := range living {
			children := childrenOf(m.pid, members)
			switch {
			case round == sessionRounds, allStopped && len(children) == 0:
				_ = unix.Kill(m.pid, unix.SIGKILL) // it may have ended
			case allStopped && len(childrenOf(m.pid, living)) == 0 && !collecting[m.pid]:
				collecting[m.pid] = true
				go collectAndKill(m.pid, len(children)) // it ends with the process
			}
		}
		time.Sleep(sessionPause)
	}
}

// stopMembers stops the processes that are not in stopped, and adds them. It reports whether there were none. Otherwise one of them may
// have started a child meanwhile.
func stopMembers(members []sessionMember, stopped map[int]bool) (allStopped bool) {
	before := len(stopped)
	for _, m := range members {
		if !stopped[m.pid] {
			stopped[m.pid] = true
			_ = unix.Kill(m.pid, unix.SIGSTOP) // it may have ended
		}
	}
	return len(stopped) == before
}

func childrenOf(parent int, members []sessionMember) (pids []int) {
	for _, m := range members {
		if m.parent == parent {
			pids = append(pids, m.pid)
		}
	}
	return pids
}

// signalGroup sends a signal to a command's process group, as a terminal does: a shell acts on a signal only after its
// child has ended. In a sandbox, only the command gets it. first is the container's first process.
func signalGroup(ctx context.Context, command containerd.Process, first uint32, signal unix.Signal) error {
	if !isVisible(command.Pid(), first) {
		return command.Kill(ctx, signal)
	}
	return unix.Kill(-int(command.Pid()), signal)
}

// isVisible reports false for a command that has ended, or that runs in a sandbox whose processes this kernel doesn't see.
func isVisible(command, first uint32) bool {
	return command != 0 && command != first && sameProcessNamespace(command, first)
}

func sameProcessNamespace(a, b uint32) bool {
	ours, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", a))
	theirs, _ := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", b))
	return err == nil && ours == theirs
}

// membersOf returns the processes of a session.
func membersOf(session uint32) (list []sessionMember) {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if sid, err := unix.Getsid(p.PID); err != nil || sid != int(session) {
			continue
		}

		if stat, err := p.Stat(); err == nil {
			list = append(list, sessionMember{pid: p.PID, parent: stat.PPID, zombie: stat.State == "Z"})
		}
	}
	return list
}
