package forward

import (
	"sync"
	"time"
)

// watchdog aborts an exchange that makes no progress.
type watchdog struct {
	timeout time.Duration // 0 never aborts

	mu      sync.Mutex  // guards the fields below
	timer   *time.Timer // nil unless it runs
	expired bool
}

// start begins to watch. abort is called at most once for each start, and not after stop has returned.
func (d *watchdog) start(abort func()) {
	if d.timeout == 0 {
		return
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
	}
	d.timer = time.AfterFunc(d.timeout, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.timer != nil {
			d.timer, d.expired = nil, true
			abort()
		}
	})
}

// progress starts the timeout again.
func (d *watchdog) progress() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Reset(d.timeout)
	}
}

// stop ends the watch, and reports whether it has aborted the exchange.
func (d *watchdog) stop() (expired bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	return d.expired
}
