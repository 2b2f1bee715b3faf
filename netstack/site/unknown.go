package site

import (
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/base/lazy"
)

const (
	// keptHosts limits the unknown hosts that are remembered, and minVisits is the number of requests from which one is reported.
	keptHosts = 64
	minVisits = 3
)

// hostName matches plausible host names. Any visitor chooses the text, and a person will read it.
var hostName = lazy.Regexp(`^[a-z0-9.-]{1,253}$`)

// unknownHosts remembers the hosts that visitors asked for without success. The zero value is ready for use.
type unknownHosts struct {
	mu sync.Mutex
	of map[string]visits // repeated removes the old ones
}

type visits struct {
	count int
	last  time.Time
}

func (u *unknownHosts) note(host string, now time.Time) {
	if !hostName().MatchString(host) {
		return
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if u.of == nil {
		u.of = map[string]visits{}
	}
	v, known := u.of[host]
	if !known && len(u.of) == keptHosts { // a flood of random hosts evicts only its own
		maps.DeleteFunc(u.of, func(_ string, v visits) bool { return v.count < minVisits })
	}
	if known || len(u.of) < keptHosts {
		u.of[host] = visits{v.count + 1, now}
	}
}

// repeated returns the hosts with several requests, sorted. It forgets those without a recent one.
func (u *unknownHosts) repeated(now time.Time) (hosts []string) {
	u.mu.Lock()
	defer u.mu.Unlock()

	maps.DeleteFunc(u.of, func(_ string, v visits) bool { return now.Sub(v.last) >= outcomeAge })
	for host, v := range u.of {
		if v.count >= minVisits {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return hosts
}
