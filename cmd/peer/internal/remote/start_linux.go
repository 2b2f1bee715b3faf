package remote

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"syscall"
)

// startConnected starts a command, and returns a connection to its standard input and output.
func startConnected(cmd *exec.Cmd) (net.Conn, error) {
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	ours, theirs := os.NewFile(uintptr(pair[0]), "ssh"), os.NewFile(uintptr(pair[1]), "ssh")
	defer ours.Close()

	cmd.Stdin, cmd.Stdout = theirs, theirs
	if err := errors.Join(cmd.Start(), theirs.Close()); err != nil {
		return nil, err
	}
	return net.FileConn(ours)
}
