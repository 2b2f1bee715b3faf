package systemd

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"

	"starling.dev/starling/daemon"
)

// shutdownTime limits how long the pods hold up a reboot, whatever their grace.
const shutdownTime = 15 * time.Minute

// Attach lets a peer talk to systemd (sd_notify(3)), if that has started it. It removes the request from the
// environment, so that child processes don't answer it.
func Attach(cfg *daemon.Config) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	os.Unsetenv("NOTIFY_SOCKET")
	cfg.Ready = func() error { return notify(socket, "READY=1") }
	cfg.Shutdown = func() time.Duration {
		if state, _ := exec.Command("systemctl", "is-system-running").Output(); strings.TrimSpace(string(state)) != "stopping" {
			return 0
		}
		_ = notify(socket, fmt.Sprint("EXTEND_TIMEOUT_USEC=", shutdownTime.Microseconds())) // otherwise the pods have less time
		return shutdownTime
	}
}

func notify(socket, message string) error {
	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		_, err = conn.Write([]byte(message))
		conn.Close()
	}
	if err != nil {
		return fmt.Errorf("send %s to systemd: %w", message, err)
	}
	return nil
}
