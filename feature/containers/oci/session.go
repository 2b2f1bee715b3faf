package oci

import (
	"context"
	"fmt"
	"os"
	"time"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/prometheus/procfs"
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
	if !isVisible(leader, first) {
		return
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
