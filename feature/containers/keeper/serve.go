package keeper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/gcpace"
	"starling.dev/starling/internal/syncs"
)

const (
	// fdListener is the keeper's socket, which it inherits.
	fdListener = 3
	// maxFiles is the most files of a job.
	maxFiles = 8
	// maxOpen is the limit of open files that a keeper asks for, since its jobs share it.
	maxOpen = 1 << 20
	// acceptPause is the pause after a failed accept, as when the process is out of descriptors.
	acceptPause = 50 * time.Millisecond
)

// serve runs a keeper until it has no job.
func serve(start StartFunc) error {
	inherited := os.NewFile(fdListener, "listener")
	listener, err := net.FileListener(inherited)
	if err != nil {
		return fmt.Errorf("take over the keeper's socket: %w; this command is not meant to be typed", err)
	}
	inherited.Close()
	prepareProcess()

	terminated, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	arrived, left := make(chan *net.UnixConn), make(chan struct{})
	go accept(listener, arrived)
	go gcpace.Trim(context.Background())

	for jobs := 0; ; {
		select {
		case conn := <-arrived:
			jobs++
			go func() {
				serveJob(terminated, conn, start)
				left <- struct{}{}
			}()
		case <-left:
			jobs--
			if jobs == 0 {
				return stopListening(listener)
			}
		}
	}
}

// prepareProcess adapts the process to a long life. The keeper works without any of this.
func prepareProcess() {
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(os.Args[0])), 0) // or ps shows "exe"
	_ = unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: maxOpen, Max: maxOpen})
}

func accept(listener net.Listener, arrived chan<- *net.UnixConn) {
	for {
		conn, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			syncs.After(context.Background(), acceptPause)
		default:
			arrived <- conn.(*net.UnixConn)
		}
	}
}

// stopListening removes the keeper's socket. A process that has connected meanwhile gets no greeting, and starts another keeper.
func stopListening(listener net.Listener) error {
	lock, err := lockSockets()
	if err != nil {
		return err
	}
	defer lock.Close()
	return errors.Join(os.Remove(listener.Addr().String()), listener.Close())
}

// serveJob receives a job and does it. The job's placeholder decides when it is asked to end. If the placeholder was
// killed, the job continues, and the keeper's own SIGTERM counts instead.
func serveJob(terminated context.Context, conn *net.UnixConn, start StartFunc) {
	defer conn.Close()
	job, err := receive(conn)
	defer closeFiles(job.Files)
	if err != nil {
		return
	}
	run, err := start(job)
	if err != nil {
		return // the process tries by itself, and reports the error
	}

	asked, ask := context.WithCancel(context.Background())
	defer ask()
	go func() {
		if job.Asked || awaitByte(conn) == nil || syncs.Await(asked, terminated.Done()) {
			ask()
		}
	}()

	// A write fails only if the placeholder was killed.
	_, _ = conn.Write([]byte{0})
	remind := time.AfterFunc(remindAfter, func() { _, _ = io.WriteString(conn, reminder) })
	defer remind.Stop()
	run(asked)
	_, _ = io.WriteString(conn, ended)
}

// receive greets a connection and reads its job. The caller closes the job's files, even after an error.
func receive(conn *net.UnixConn) (job Job, err error) {
	if _, err := conn.Write([]byte{0}); err != nil {
		return job, err
	}
	control := make([]byte, unix.CmsgSpace(4*maxFiles))
	_, size, flags, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return job, err
	}

	messages, err := unix.ParseSocketControlMessage(control[:size])
	if err != nil {
		return job, err
	}
	for _, message := range messages {
		fds, _ := unix.ParseUnixRights(&message) // the socket gets no other messages
		job.Files = append(job.Files, openFiles(fds)...)
	}
	if flags&unix.MSG_CTRUNC != 0 {
		return job, unix.EMFILE
	}

	if err := json.NewDecoder(conn).Decode(&job); err != nil {
		return job, err
	}
	job.PID, err = processAt(conn)
	return job, err
}

// processAt returns the process at the other end of a connection.
func processAt(conn *net.UnixConn) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}

	var other *unix.Ucred
	closed := raw.Control(func(fd uintptr) { other, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := errors.Join(closed, err); err != nil {
		return 0, err
	}
	return int(other.Pid), nil
}
