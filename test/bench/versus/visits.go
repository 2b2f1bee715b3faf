package versus

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	visitEvery   = 5 * time.Millisecond
	visitTimeout = 5 * time.Second
)

// endpoint is the address of a service, with a namespace that reaches it.
type endpoint struct {
	from namespace
	ip   string
}

// replica is one process of the application, as its answers describe it.
type replica struct {
	revision string
	opened   int64 // when its port opened, in nanoseconds since 1970
}

// visit is a request that has ended.
type visit struct {
	ended time.Time
	by    replica
	err   error
}

// visitors sends requests at a fixed rate, whatever became of the earlier ones. Each has a new connection.
type visitors struct {
	cancel  func()
	running sync.WaitGroup

	mu     sync.Mutex
	visits []visit // in the order of their ends
}

func startVisitors(ctx context.Context, to endpoint) *visitors {
	sending, cancel := context.WithCancel(ctx)
	v := &visitors{cancel: cancel}
	transport := &http.Transport{DialContext: to.from.dial, DisableKeepAlives: true}
	url := "http://" + net.JoinHostPort(to.ip, "8080")

	v.running.Go(func() {
		ticks := time.Tick(visitEvery)
		for syncs.Await(sending, ticks) {
			v.running.Go(func() { v.record(ask(ctx, transport, url)) })
		}
	})
	return v
}

func ask(ctx context.Context, transport http.RoundTripper, url string) (by replica, err error) {
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()

	body, err := get(ctx, transport, url)
	if err == nil {
		_, err = fmt.Sscan(body, &by.revision, &by.opened)
	}
	return by, err
}

func (v *visitors) record(by replica, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.visits = append(v.visits, visit{time.Now(), by, err})
}

// since returns the visits that have ended since a time.
func (v *visitors) since(t time.Time) []visit {
	v.mu.Lock()
	defer v.mu.Unlock()

	first, _ := slices.BinarySearchFunc(v.visits, t, func(v visit, t time.Time) int { return v.ended.Compare(t) })
	return slices.Clone(v.visits[first:])
}

// stop waits for the open requests.
func (v *visitors) stop() {
	v.cancel()
	v.running.Wait()
}
