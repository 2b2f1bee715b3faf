package systemd

import (
	"errors"
	"net"
	"path/filepath"
	"testing"
	"time"

	"starling.dev/starling/daemon"
)

func TestTheWatchdogStaysOffOnceThePeerStops(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	t.Setenv("PATH", "") // hides this computer's systemctl

	var cfg daemon.Config
	Attach(&cfg)
	err = cfg.Watchdog(time.Minute)
	cfg.Shutdown()
	if err := errors.Join(err, cfg.Watchdog(time.Minute), cfg.Ready()); err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{"WATCHDOG_USEC=60000000\nWATCHDOG=1", "WATCHDOG_USEC=0\nWATCHDOG=1", "READY=1"} {
		said := make([]byte, 100)
		n, err := manager.Read(said)
		if err != nil || string(said[:n]) != want {
			t.Fatalf("systemd was told %q, want %q; error: %v", said[:n], want, err)
		}
	}
}
