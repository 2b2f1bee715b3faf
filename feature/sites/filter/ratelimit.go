package filter

import (
	"cmp"
	"math"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/kinds/site/routing"
)

// generationSize bounds the memory of the rate limits. A client is remembered until at least this many others have come after it.
const generationSize = 1 << 15

// bucket identifies the requests that count together. An edit of the limit begins new buckets.
type bucket struct {
	limit  routing.RateLimit
	client netip.Prefix
}

// limiter applies rate limits, by the generic cell rate algorithm. The zero value is ready for use.
type limiter struct {
	mu sync.Mutex
	// recent and older hold the time at which each client has its whole burst again. When recent is full, it replaces older.
	recent, older map[bucket]time.Time
}

// admit counts a request, or refuses it.
func (l *limiter) admit(w http.ResponseWriter, limit *routing.RateLimit, v Visit) (ok bool) {
	b := bucket{*limit, netutil.SourceOf(v.Source)}
	if v.FromPod {
		b.client = netip.PrefixFrom(v.Source, v.Source.BitLen())
	}

	wait := l.take(b, v.Began)
	if wait <= 0 {
		return true
	}
	w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(wait.Seconds()))))
	refuse(w, http.StatusTooManyRequests, "your address has sent too many requests")
	return false
}

// take returns how long the client has to wait. The request counts only if that is not positive.
func (l *limiter) take(b bucket, now time.Time) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	refilled := cmp.Or(l.recent[b], l.older[b])
	if refilled.Before(now) {
		refilled = now
	}
	wait = refilled.Sub(now) - time.Duration(b.limit.Burst-1)*b.limit.Interval
	if wait <= 0 {
		refilled = refilled.Add(b.limit.Interval)
	}

	if l.recent == nil || len(l.recent) >= generationSize {
		l.recent, l.older = map[bucket]time.Time{}, l.recent
	}
	l.recent[b] = refilled
	return wait
}
