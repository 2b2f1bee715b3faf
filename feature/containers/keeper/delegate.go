package keeper

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The keeper greets a connection with one byte. The process sends one byte with the job's files, and then the job in
// JSON. The keeper answers with one byte once the job has started, or hangs up. See [script] for the rest.

const (
	// socketDir holds the sockets of all keepers. Its lock is held while a socket is created or removed.
	socketDir = "/run/starling/keepers"
	// program is the file of the running program, even if it was replaced or removed.
	program = "/proc/self/exe"

	// greetingTime is how long a process waits for a keeper to greet it.
	greetingTime = 10 * time.Second
	// attempts allows for a keeper that ends with its last job just as another one arrives.
	attempts = 3
)

// delegate returns the connection to the keeper that has started a job.
func delegate(cfg Config, job Job) (keeper *net.UnixConn, err error) {
	for range attempts {
		keeper, err = connect(cfg)
		if err != nil {
			return nil, err
		}
		err = send(keeper, job, cfg.Files)
		if err == nil {
			return keeper, nil
		}

		keeper.Close()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	return nil, err
}

func send(keeper *net.UnixConn, job Job, files []int) error {
	request, err := json.Marshal(job)
	if err != nil {
		return err
	}
	var rights []byte
	if len(files) > 0 {
		rights = unix.UnixRights(files...)
	}

	// Only the greeting has a deadline. Once the keeper has the files, this process must not use them too.
	_ = keeper.SetReadDeadline(time.Now().Add(greetingTime))
	if err := awaitByte(keeper); err != nil {
		return err
	}
	_ = keeper.SetReadDeadline(time.Time{})

	if _, _, err := keeper.WriteMsgUnix([]byte{0}, rights, nil); err != nil {
		return err
	}
	if _, err := keeper.Write(request); err != nil {
		return err
	}
	return awaitByte(keeper)
}

func awaitByte(conn net.Conn) error {
	_, err := conn.Read(make([]byte, 1))
	return err
}

// connect connects to the keeper, and starts it if none listens.
func connect(cfg Config) (*net.UnixConn, error) {
	address, err := socketOf(cfg)
	if err != nil {
		return nil, err
	}
	lock, err := lockSockets()
	if err != nil {
		return nil, err
	}
	defer lock.Close()

	if conn, err := net.DialUnix("unix", nil, address); err == nil {
		return conn, nil
	}

	_ = os.Remove(address.Name) // a keeper that was killed has left it
	listener, err := net.ListenUnix("unix", address)
	if err != nil {
		return nil, err
	}
	listener.SetUnlinkOnClose(false)
	defer listener.Close()

	// The connection comes first, so that a keeper always has a first job with which it can end.
	conn, err := net.DialUnix("unix", nil, address)
	if err != nil {
		return nil, err
	}
	if err := startKeeper(cfg.Command, listener); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// socketOf returns the address of the keeper for the running program's file. The name is a hash, since a path of a socket is short.
func socketOf(cfg Config) (*net.UnixAddr, error) {
	var file unix.Stat_t
	if err := unix.Stat(program, &file); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(fmt.Appendln(nil, cfg.Scope, file.Dev, file.Ino))
	return &net.UnixAddr{Net: "unix", Name: filepath.Join(socketDir, fmt.Sprintf("%s-%x", cfg.Command, sum[:8]))}, nil
}

// lockSockets locks socketDir until the file is closed.
func lockSockets() (*os.File, error) {
	// Users other than root reach the peer's socket through the parent directory.
	if err := os.MkdirAll(filepath.Dir(socketDir), 0o755); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(socketDir, 0o700); err != nil {
		return nil, err
	}
	dir, err := os.Open(socketDir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// startKeeper starts a keeper in a session of its own, with the listener as fdListener.
func startKeeper(command string, listener *net.UnixListener) error {
	file, err := listener.File()
	if err != nil {
		return err
	}
	defer file.Close()
	name, err := os.Executable()
	if err != nil {
		return err
	}

	cmd := exec.Command(program, command, serveArg)
	cmd.Args[0], cmd.Dir, cmd.ExtraFiles = name, "/", []*os.File{file}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}
