package sites

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// attempt is a request that is open at a pod.
type attempt struct {
	visit visit
	pod   netip.AddrPort
	tried []netip.AddrPort // includes pod
	began time.Time
	// repeatable says that the request is safe, and has a retry left.
	repeatable bool

	// The mutex of [attempts] guards the fields below.

	// abort ends the wait for the response. It is nil without a retry, once an unsafe request has its connection, and once the
	// response has begun.
	abort   context.CancelFunc
	aborted bool
	// doubted says that the pod's machine was in doubt when the pod was last seen in its service. It stays as it is after commit.
	doubted bool
	// ended is closed at the attempt's end. It is nil until a drain waits for that.
	ended chan struct{}
}

// attempts holds the open attempts. The zero value is ready for use.
type attempts struct {
	mu   sync.Mutex // before that of the breakers
	open map[*attempt]struct{}
}

func (as *attempts) begin(a *attempt) {
	as.mu.Lock()
	defer as.mu.Unlock()
	if as.open == nil {
		as.open = map[*attempt]struct{}{}
	}
	as.open[a] = struct{}{}
}

// commit protects an attempt from being aborted. It reports false if that comes too late.
func (as *attempts) commit(a *attempt) bool {
	as.mu.Lock()
	defer as.mu.Unlock()
	a.abort = nil
	return !a.aborted
}

// end forgets an attempt. It is idempotent.
func (as *attempts) end(a *attempt) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.open, a)
	if a.ended != nil {
		close(a.ended)
		a.ended = nil
	}
}

// abortIf aborts the selected ones of the attempts that another can replace. It holds the mutex while it calls selected.
func (as *attempts) abortIf(selected func(*attempt) bool) {
	as.mu.Lock()
	defer as.mu.Unlock()
	for a := range as.open {
		if a.abort != nil && selected(a) {
			a.abort()
			a.abort, a.aborted = nil, true
		}
	}
}

// counts returns the number of open attempts at each pod.
func (as *attempts) counts() map[netip.AddrPort]int {
	as.mu.Lock()
	defer as.mu.Unlock()

	open := map[netip.AddrPort]int{}
	for a := range as.open {
		open[a.pod]++
	}
	return open
}

// ends returns a channel for each attempt that is open at one of the addresses now. It is closed at the attempt's end.
func (as *attempts) ends(addresses []netip.Addr) (list []<-chan struct{}) {
	as.mu.Lock()
	defer as.mu.Unlock()
	for a := range as.open {
		if !slices.Contains(addresses, a.pod.Addr()) {
			continue
		}
		if a.ended == nil {
			a.ended = make(chan struct{})
		}
		list = append(list, a.ended)
	}
	return list
}

// isEndless reports whether a response begins a stream that may last as long as its pod. A unary call of gRPC looks the same, but
// its pod has done the work by then.
func isEndless(answer *http.Response) bool {
	kind := answer.Header.Get("Content-Type")
	for _, stream := range []string{"text/event-stream", "multipart/x-mixed-replace", "application/grpc"} {
		if len(kind) >= len(stream) && strings.EqualFold(kind[:len(stream)], stream) {
			return true
		}
	}
	return answer.StatusCode == http.StatusSwitchingProtocols
}
