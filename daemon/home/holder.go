package home

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/store"
)

// stopPatience is how long StopHolder waits for the peer's process to end.
const stopPatience = time.Minute

// StopHolder sends SIGTERM to the peer that runs on a data directory, and waits until it has ended. It does nothing unless the process
// that listens on the socket is the one that holds the directory.
func StopHolder(ctx context.Context, cfg Config, socket string) error {
	pid, held := store.Holder(cfg.StoreDir())
	if !held {
		return nil
	}

	process, err := unix.PidfdOpen(pid, 0) // before the check, so that the signal can't reach a later process with this ID
	if err != nil {
		return nil // it has ended, or Purge reports that the directory is in use
	}
	defer unix.Close(process)
	if !listensOn(pid, socket) {
		return nil
	}

	if err := unix.PidfdSendSignal(process, unix.SIGTERM, nil, 0); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("stop the peer (process %d): %w", pid, err)
	}
	ctx, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	for syncs.After(ctx, 20*time.Millisecond) {
		if ended, _ := unix.Poll([]unix.PollFd{{Fd: int32(process), Events: unix.POLLIN}}, 0); ended > 0 {
			return nil
		}
	}
	return api.Errorf(api.TimedOut, "the peer (process %d) has not stopped yet; end it, and run the command again", pid)
}

// listensOn reports whether a process listens on a Unix socket.
func listensOn(pid int, socket string) bool {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return false
	}
	defer conn.Close()

	file, err := conn.File()
	if err != nil {
		return false
	}
	defer file.Close()

	other, err := unix.GetsockoptUcred(int(file.Fd()), unix.SOL_SOCKET, unix.SO_PEERCRED)
	return err == nil && int(other.Pid) == pid
}
