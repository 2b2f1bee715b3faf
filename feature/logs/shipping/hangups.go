package shipping

import "time"

// A balancer accepts connections and lines while it tries to reach a server, and hangs up if it can't. Syslog has no other sign of that.
const (
	// probation is how long a new connection must last before its first lines count as delivered. HAProxy retries for 3 seconds.
	probation = 4 * time.Second
	// longestTry is the most time for which a balancer is expected to wait for a silent server.
	longestTry = 2 * time.Minute
)

// hangups recognizes a balancer that gives up only after the probation.
type hangups struct {
	opened, used time.Time // of the current connection
	inARow       int       // young connections that were ended while they were in use
}

// record notes that the receiver has ended the connection. It reports whether that happens too often for a restart or an idle timeout.
func (h *hangups) record(now time.Time) bool {
	if now.Sub(h.used) > probation || now.Sub(h.opened) > longestTry {
		h.inARow = 0
		return false
	}

	h.inARow++
	return h.inARow >= failuresToReport
}
