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

const (
	// systemSocket is where the system's manager receives messages, and sendTime the timeout for sending one.
	systemSocket = "/run/systemd/notify"
	sendTime     = 5 * time.Second
)

// Attach lets a peer talk to systemd (sd_notify(3)), if that has started it. It removes the request from the
// environment, so that child processes don't answer it.
func Attach(cfg *daemon.Config) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" && cfg.Process.Restarted() && os.Getenv("INVOCATION_ID") != "" && os.Getppid() == 1 {
		socket = systemSocket // this is still the service's main process, but its previous program has removed the request
	}
	if socket == "" {
		return
	}
	os.Unsetenv("NOTIFY_SOCKET")
	cfg.Ready = func() error { return notify(socket, "READY=1") }
	dog := &watchdog{socket: socket}
	cfg.Watchdog = dog.set
	cfg.Shutdown = func() time.Duration {
		_ = dog.retire() // systemd does that too, if the stop is its own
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
		_ = conn.SetWriteDeadline(time.Now().Add(sendTime)) // fails only for a closed socket
		_, err = conn.Write([]byte(message))
		conn.Close()
	}
	if err != nil {
		return fmt.Errorf("send %q to systemd: %w", message, err)
	}
	return nil
}
