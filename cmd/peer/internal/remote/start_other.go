//go:build !linux

package remote

import (
	"net"
	"os/exec"
)

// startConnected starts a command, and returns a connection to its standard input and output.
func startConnected(cmd *exec.Cmd) (net.Conn, error) { return startPiped(cmd) }
