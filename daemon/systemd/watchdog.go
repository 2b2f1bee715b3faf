package systemd

import (
	"fmt"
	"sync"
	"time"
)

// watchdog controls systemd's watchdog for this process. The unit has no WatchdogSec: it also runs earlier releases, which would
// not feed the watchdog, and `peer upgrade` does not replace it.
type watchdog struct {
	socket string

	mu      sync.Mutex // orders the messages, and guards retired
	retired bool
}

// set asks for a restart unless it is called again within the limit. 0 turns the watchdog off.
func (w *watchdog) set(limit time.Duration) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.retired {
		return nil
	}
	return w.send(limit)
}

// retire turns the watchdog off permanently. A peer that stops has the unit's time limit instead.
func (w *watchdog) retire() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.retired = true
	return w.send(0)
}

func (w *watchdog) send(limit time.Duration) error {
	return notify(w.socket, fmt.Sprintf("WATCHDOG_USEC=%d\nWATCHDOG=1", limit.Microseconds()))
}
