package dns

import (
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// unanswered counts the lookups of each pod that the server could not answer. The zero value is ready for use.
type unanswered struct {
	mu sync.Mutex
	of map[api.Key]miss // Server.Unanswered removes the old ones
}

func (u *unanswered) add(pod api.Key, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.of == nil {
		u.of = map[api.Key]miss{}
	}
	if m := u.of[pod]; now.Sub(m.last) >= lookupTime {
		u.of[pod] = miss{lookups: m.lookups + 1, last: now}
	}
}

// Unanswered returns the pods whose lookups keep failing, sorted. While the resolvers are down, these are the pods that suffer.
func (s *Server) Unanswered(now time.Time) (pods []api.Key) {
	u := &s.unanswered
	u.mu.Lock()
	defer u.mu.Unlock()

	maps.DeleteFunc(u.of, func(_ api.Key, m miss) bool { return now.Sub(m.last) >= missAge })
	for pod, m := range u.of {
		if m.lookups >= minFailed {
			pods = append(pods, pod)
		}
	}
	slices.SortFunc(pods, api.Key.Compare)
	return pods
}
