package clat

import (
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/netstack/ipv4/xlat"
)

// counters count lost packets.
type counters struct {
	dropped   [xlat.Reasons]atomic.Uint64 // by reason
	malformed atomic.Uint64               // too short, or with invalid offloads
	spoofed   atomic.Uint64               // from an address that is not the sender's
	unsent    atomic.Uint64               // refused by the kernel
	limited   atomic.Uint64               // ICMP errors over the limit
}

// drop counts a packet that a translator has dropped. A fragment that waits for others is not lost.
func (c *counters) drop(r xlat.Result) {
	if r.Verdict == xlat.Dropped {
		c.dropped[r.Reason].Add(1)
	}
}

// Lost returns the number of packets lost since the start, by reason. It omits reasons that never
// occurred.
func (d *Device) Lost() map[string]uint64 {
	lost := make(map[string]uint64)
	for i := range d.counts.dropped {
		if n := d.counts.dropped[i].Load(); n > 0 {
			lost[xlat.Reason(i).String()] = n
		}
	}
	for name, c := range map[string]*atomic.Uint64{
		"bad-offload": &d.counts.malformed, "spoofed": &d.counts.spoofed, "not-sent": &d.counts.unsent, "error-rate": &d.counts.limited,
	} {
		if n := c.Load(); n > 0 {
			lost[name] = n
		}
	}
	return lost
}

// Limits for our own ICMP errors (RFC 4443, section 2.4).
const (
	errorsPerSecond = 100
	errorBurst      = 50
)

// limiter is a token bucket.
type limiter struct {
	now func() time.Time

	mu     sync.Mutex
	tokens float64
	at     time.Time
}

func newLimiter(now func() time.Time) *limiter {
	return &limiter{now: now, tokens: errorBurst, at: now()}
}

// allow takes a token and reports whether one was left.
func (l *limiter) allow() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	l.tokens = min(errorBurst, l.tokens+now.Sub(l.at).Seconds()*errorsPerSecond)
	l.at = now
	if l.tokens < 1 {
		return false
	}
	l.tokens--
	return true
}
