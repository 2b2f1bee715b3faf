package sites

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

// evictionGrace is how long a request may go on after a maintenance has excluded its visitor. Streams get no time.
const evictionGrace = 10 * time.Second

var errMaintenance = errors.New("the site is down for maintenance")

// visitor is an open request, or a connection that leads to a pod.
type visitor struct {
	site   api.Key
	client netip.Addr
	// cancel ends the request, with its connection to the pod.
	cancel context.CancelCauseFunc

	// The mutex of [visitors] guards the fields below.

	isStream bool
	// conn is the client's connection, once the HTTP server has given that up.
	conn net.Conn
	// eviction is nil unless a maintenance excludes the visitor.
	eviction *eviction
	isCut    bool
}

type eviction struct {
	grace *time.Timer
	// ended is closed when the visitor has left, was cut off, or is admitted again.
	ended chan struct{}
}

// visitors holds the open visitors of all sites, and evicts those that a maintenance excludes. The zero value is ready for use.
type visitors struct {
	mu     sync.Mutex
	open   map[*visitor]struct{}
	closed map[api.Key]*routing.Maintenance // by site
}

// enter adds a visitor, which the caller must pass to leave. If a maintenance excludes the visitor, it returns that instead.
// known is that of the site when the request found it; the site may have been closed or removed since.
func (vs *visitors) enter(v *visitor, known *routing.Maintenance) (excludedBy *routing.Maintenance) {
	vs.mu.Lock()
	defer vs.mu.Unlock()

	if m := cmp.Or(vs.closed[v.site], known); m.Excludes(v.client) {
		return m
	}
	if vs.open == nil {
		vs.open = map[*visitor]struct{}{}
	}
	vs.open[v] = struct{}{}
	return nil
}

func (vs *visitors) leave(v *visitor) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	delete(vs.open, v)
	v.endEviction()
}

// stream notes that a visitor won't end by itself. conn is nil while the HTTP server has the connection.
func (vs *visitors) stream(v *visitor, conn net.Conn) {
	vs.mu.Lock()
	defer vs.mu.Unlock()

	v.isStream, v.conn = true, conn
	if v.eviction != nil || v.isCut {
		vs.cutLocked(v)
	}
}

// set applies the maintenance of the sites, to later visitors and to the open ones.
func (vs *visitors) set(sites []Site) {
	vs.mu.Lock()
	defer vs.mu.Unlock()

	wasOpen := len(vs.closed) == 0
	vs.closed = map[api.Key]*routing.Maintenance{}
	for _, s := range sites {
		if s.Maintenance != nil {
			vs.closed[s.Key] = s.Maintenance
		}
	}
	if wasOpen && len(vs.closed) == 0 {
		return
	}

	for v := range vs.open {
		switch {
		case !vs.closed[v.site].Excludes(v.client):
			v.endEviction()
		case v.isStream:
			vs.cutLocked(v)
		case v.eviction == nil:
			vs.evictLocked(v)
		}
	}
}

// evictLocked cuts a visitor off after its grace.
func (vs *visitors) evictLocked(v *visitor) {
	e := &eviction{ended: make(chan struct{})}
	e.grace = time.AfterFunc(evictionGrace, func() {
		vs.mu.Lock()
		defer vs.mu.Unlock()
		if v.eviction == e {
			vs.cutLocked(v)
		}
	})
	v.eviction = e
}

func (vs *visitors) cutLocked(v *visitor) {
	v.isCut = true
	v.cancel(errMaintenance)
	if v.conn != nil {
		_ = v.conn.SetDeadline(time.Unix(1, 0)) // closing TLS could block; the connection may be closed already
	}
	delete(vs.open, v)
	v.endEviction()
}

func (v *visitor) endEviction() {
	if v.eviction != nil {
		v.eviction.grace.Stop()
		close(v.eviction.ended)
		v.eviction = nil
	}
}

// evictions returns a channel for each visitor that is in its grace. It is closed when the eviction has ended.
func (vs *visitors) evictions() (list []<-chan struct{}) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for v := range vs.open {
		if v.eviction != nil {
			list = append(list, v.eviction.ended)
		}
	}
	return list
}
