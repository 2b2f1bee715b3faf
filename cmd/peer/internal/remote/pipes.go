package remote

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
)

// startPiped is startConnected for systems that lack Linux's socket pairs. It copies between a connection in memory
// and two pipes.
func startPiped(cmd *exec.Cmd) (net.Conn, error) {
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, written, err := os.Pipe() // cmd.Wait would close a StdoutPipe before its end is read
	if err != nil {
		stdin.Close()
		return nil, err
	}

	cmd.Stdout = written
	if err := errors.Join(cmd.Start(), written.Close()); err != nil {
		stdout.Close()
		return nil, err
	}

	// One end is a pair of pipes, which netutil.Splice can't join.
	ours, theirs := net.Pipe()
	go func() {
		defer stdin.Close()
		_, _ = io.Copy(stdin, theirs) // if the command has ended, its output ends too
	}()
	go func() {
		defer stdout.Close()
		defer theirs.Close()
		_, _ = io.Copy(theirs, stdout) // the reader sees the end of the connection
	}()
	return ours, nil
}
