package imagestore

import (
	"maps"
	"net/http"
	"sync"
	"time"

	"starling.dev/starling/internal/netutil"
)

// quota is what a rate limit applies to. Another login has another quota. Some registries limit single repositories.
type quota struct{ host, repository, user string }

// limited means that a registry has asked this machine to wait.
type limited struct {
	status int
	// until is when requests may resume. It is the time of the answer if that had no Retry-After.
	until time.Time
}

// Error returns the registry's status.
func (l *limited) Error() string { return http.StatusText(l.status) }

// rateLimits remembers the waits that registries have demanded, so that they hold for all pods of the machine.
type rateLimits struct {
	mu    sync.Mutex
	waits map[quota]*limited
}

// check returns an error while a wait lasts.
func (r *rateLimits) check(q quota, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	maps.DeleteFunc(r.waits, func(_ quota, l *limited) bool { return !now.Before(l.until) })
	if l, ok := r.waits[q]; ok {
		return l
	}

	return nil
}

// note returns an error if an answer demands a wait, and remembers the wait.
func (r *rateLimits) note(q quota, answer *http.Response, now time.Time) error {
	wait := netutil.RetryAfter(answer.Header, now)
	busy := answer.StatusCode == http.StatusServiceUnavailable && wait > 0
	if answer.StatusCode != http.StatusTooManyRequests && !busy {
		return nil
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if r.waits == nil {
		r.waits = map[quota]*limited{}
	}
	r.waits[q] = &limited{status: answer.StatusCode, until: now.Add(wait)}

	return r.waits[q]
}
