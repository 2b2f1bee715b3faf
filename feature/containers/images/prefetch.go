package images

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// prefetchRetry is the backoff of a prefetch, like that of a pod's own pull.
var prefetchRetry = lifecycle.Retry{Base: time.Second, Max: 10 * time.Minute}

// prefetcher gets the images of pods that may move here. A move is retried every few seconds, so
// the prefetcher repeats its last failure until its own backoff is over.
type prefetcher struct {
	mu     sync.Mutex
	failed map[string]failedPull // by reference
}

type failedPull struct {
	err      error
	failures int
	until    time.Time
}

func (p *prefetcher) pull(ctx context.Context, images host.Images, ref string) error {
	p.mu.Lock()
	last := p.failed[ref]
	p.mu.Unlock()
	if time.Now().Before(last.until) {
		return last.err
	}

	_, err := images.Ensure(ctx, ref)

	p.mu.Lock()
	defer p.mu.Unlock()

	maps.DeleteFunc(p.failed, func(other string, f failedPull) bool { return other == ref || time.Since(f.until) > prefetchRetry.Max })
	if err == nil || ctx.Err() != nil || strings.HasPrefix(ref, "localhost/") { // such images cost no request to a registry
		return err
	}

	if p.failed == nil {
		p.failed = map[string]failedPull{}
	}
	failures := last.failures + 1
	p.failed[ref] = failedPull{err: err, failures: failures, until: time.Now().Add(prefetchRetry.Delay(failures))}

	return err
}

// forget ends the backoff of the selected references.
func (p *prefetcher) forget(selected func(ref string) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	maps.DeleteFunc(p.failed, func(ref string, _ failedPull) bool { return selected(ref) })
}
