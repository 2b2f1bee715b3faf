package decide

import (
	"slices"
	"time"

	"starling.dev/starling/internal/retry"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// maxPause limits the wait between two messages, and between two attempts.
	maxPause = 5 * time.Minute
	// calmAfter is the time without a message after which the next one does not wait.
	calmAfter = 2 * maxPause
	// urgentBurst is how many messages with critical news may follow each other without a pause. Each maxPause allows one more.
	urgentBurst = 5
	// firstRetry is the wait after the first failure. It doubles with each further one.
	firstRetry = 2 * time.Second
	// maxRetryAfter limits the wait that a receiver can demand.
	maxRetryAfter = time.Hour
)

// pace spaces the messages of an alert.
type pace struct {
	last time.Time     // of the last attempt
	wait time.Duration // from then until the next one
	// pause is the wait after the last delivered message.
	pause time.Duration
	// failures counts the messages that have failed since then.
	failures int

	// urgent says that the message that was last due has critical news.
	urgent bool
	// debt is a leaky bucket, with its level at the time charged. Each urgent message adds maxPause, up to urgentBurst times that.
	debt    time.Duration
	charged time.Time
}

// allows reports whether a message may go. An urgent one may cut a pause short, but not the wait after a failure.
func (p *pace) allows(urgent bool, now time.Time) bool {
	if since := now.Sub(p.last); since < 0 || since >= p.wait {
		return true
	}
	return urgent && p.failures == 0 && p.debtAt(now) <= (urgentBurst-1)*maxPause
}

func (p *pace) debtAt(now time.Time) time.Duration {
	return max(p.debt-max(now.Sub(p.charged), 0), 0)
}

// isUrgent reports whether a problem is critical and lasts, and the receiver does not know it as critical.
func isUrgent(e Entry) bool {
	return e.Severity == finding.Critical && e.Told < e.Severity && e.Ended == 0
}

// Due returns the entries that the next message has, or none if it is too early. stored holds the entries at the beginning of the
// round, and entries those after [Tracker.Observe].
func (t *Tracker) Due(stored, entries []Entry, now time.Time) (due []Entry) {
	for _, e := range entries {
		w := t.watched[e.ID] // Observe has made it
		if (e.Waits() || (e.Repeat && w.seen && !w.silenced)) && slices.Contains(stored, e) {
			due = append(due, e)
		}
	}

	t.pace.urgent = slices.ContainsFunc(due, isUrgent)
	if !t.pace.allows(t.pace.urgent, now) {
		return nil
	}

	for _, e := range due {
		t.watched[e.ID].unsent = false
	}
	return due
}

// Sent records a delivered message. While messages follow each other, the pause between them doubles, and each has more entries.
func (t *Tracker) Sent(r Rules, now time.Time) {
	p := &t.pace
	if now.Sub(p.last) > calmAfter {
		p.pause = 0
	}
	p.pause = min(max(2*p.pause, r.For/8), maxPause) // no retry.Delay, since an edit of the rules changes the least pause
	p.last, p.wait, p.failures = now, p.pause, 0

	if p.urgent {
		p.debt, p.charged = min(p.debtAt(now)+maxPause, urgentBurst*maxPause), now
	}
}

// Failed records a message that was not delivered. after is the wait that the receiver demands, or 0.
func (t *Tracker) Failed(now time.Time, after time.Duration) {
	p := &t.pace
	p.failures++
	p.last, p.wait = now, max(retry.Delay(firstRetry, maxPause, p.failures), min(after, maxRetryAfter))
}

// Hurry ends the wait after a failure, because its cause may be gone.
func (t *Tracker) Hurry() {
	if t.pace.failures > 0 {
		t.pace.wait = 0
	}
}
