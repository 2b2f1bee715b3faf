package sites

import (
	"errors"
	"net/netip"
	"slices"
	"sync"

	"starling.dev/starling/api"
)

// errDoubted ends an attempt that was aborted for the sake of another pod.
var errDoubted = errors.New("its machine has stopped answering")

// broadcast wakes any number of goroutines. The zero value is ready for use.
type broadcast struct {
	mu     sync.Mutex
	signal chan struct{} // nil while nothing listens
}

// next returns a channel that the next call of send closes.
func (b *broadcast) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.signal == nil {
		b.signal = make(chan struct{})
	}
	return b.signal
}

func (b *broadcast) send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.signal != nil {
		close(b.signal)
		b.signal = nil
	}
}

// failover takes requests from the pods of machines in doubt to other pods.
type failover struct{ pods *pods }

// review applies a change of the pods to the waiting requests.
func (f failover) review() {
	f.pods.changes.send()
	f.pods.attempts.abortIf(f.isStranded)
}

// isStranded reports whether an attempt waits on a machine in doubt although another pod could answer, or is about to.
func (f failover) isStranded(a *attempt) bool {
	listed := false
	for _, b := range a.visit.route.Backends {
		key, port := serviceKey(a.visit.site, b), a.visit.route.Port
		traits, regular := f.pods.traits(key, port), slices.Contains(f.pods.endpoints(key, port), a.pod)
		if slices.Contains(traits.Fallback, a.pod) || (regular && traits.Doubted) {
			a.doubted = true
			return f.hasTrusted(a.visit, a.tried)
		}
		listed = listed || regular
	}

	a.doubted = a.doubted && !listed
	return a.doubted
}

// hasTrusted reports whether a pod is left to try whose machine is not in doubt.
func (f failover) hasTrusted(v visit, tried []netip.AddrPort) bool {
	_, ok := f.pods.pickFrom(v, tried, func(v visit, service api.Key, traits Traits, tried []netip.AddrPort) []netip.AddrPort {
		if traits.Doubted {
			return nil
		}
		return f.pods.regular(v, service, traits, tried)
	})
	return ok
}
