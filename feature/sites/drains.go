package sites

import (
	"context"
	"maps"
	"net/netip"
	"sync"

	"starling.dev/starling/internal/syncs"
)

// A drain is a wait for the requests that are open at a pod. The peer lists its drains in each [order] until it stops waiting,
// and the process lists each finished one in a [message].

// AwaitRequests returns when the requests that are now open at a pod's addresses have ended, or with the context's error. Later
// requests don't count, nor do streams without an end, such as WebSockets.
func (p *Process) AwaitRequests(ctx context.Context, pod []netip.Addr) error {
	if len(pod) == 0 {
		return nil
	}
	return p.drain(ctx, pod)
}

// AwaitEvictions returns when the process serves the last state, and has evicted the visitors that a maintenance excludes.
func (p *Process) AwaitEvictions(ctx context.Context) error { return p.drain(ctx, nil) }

func (p *Process) drain(ctx context.Context, pod []netip.Addr) error {
	id, finished := p.drains.add(pod)
	if finished == nil {
		return nil
	}
	defer p.drains.finish(id)

	syncs.Signal(p.news)
	if !syncs.Await(ctx, finished) {
		return ctx.Err()
	}
	return nil
}

// pendingDrains is the peer's end of the drains. The zero value is ready for use.
type pendingDrains struct {
	mu       sync.Mutex
	lastID   uint64
	pods     map[uint64][]netip.Addr // nil while no process runs
	finished map[uint64]chan struct{}
}

// open begins to take drains for a new process.
func (d *pendingDrains) open() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pods, d.finished = map[uint64][]netip.Addr{}, map[uint64]chan struct{}{}
}

// close finishes all drains at the end of a process.
func (d *pendingDrains) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, finished := range d.finished {
		close(finished)
	}
	d.pods, d.finished = nil, nil
}

// add returns no channel while no process runs.
func (d *pendingDrains) add(pod []netip.Addr) (id uint64, finished chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.pods == nil {
		return 0, nil
	}
	d.lastID++
	finished = make(chan struct{})
	d.pods[d.lastID], d.finished[d.lastID] = pod, finished
	return d.lastID, finished
}

func (d *pendingDrains) finish(ids ...uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range ids {
		if finished, ok := d.finished[id]; ok {
			close(finished)
			delete(d.finished, id)
			delete(d.pods, id)
		}
	}
}

func (d *pendingDrains) list() map[uint64][]netip.Addr {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.pods)
}

// ends returns the channels for which a drain waits.
func (s *Server) ends(pod []netip.Addr) []<-chan struct{} {
	if len(pod) == 0 {
		return s.evictions()
	}
	return s.handler.attempts.ends(pod)
}

// runningDrains is the process's end of the drains.
type runningDrains struct {
	ends    func(pod []netip.Addr) []<-chan struct{} // see [Server.ends]
	release func(pod []netip.Addr)                   // closes the idle connections, so that the pod's machine sees which clients remain
	changed func()                                   // called when a drain has finished
	// cancels has an entry for each drain of the last order. Only set uses it.
	cancels map[uint64]context.CancelFunc

	mu       sync.Mutex
	finished []uint64 // since the last call of take
}

// set starts the new drains of an order, and cancels those that it lacks.
func (d *runningDrains) set(ctx context.Context, pods map[uint64][]netip.Addr) {
	for id, cancel := range d.cancels {
		if _, wanted := pods[id]; !wanted {
			cancel()
			delete(d.cancels, id)
		}
	}

	for id, pod := range pods {
		if d.cancels[id] == nil {
			waiting, cancel := context.WithCancel(ctx)
			d.cancels[id] = cancel
			go d.await(waiting, id, pod, d.ends(pod))
		}
	}
}

func (d *runningDrains) await(ctx context.Context, id uint64, pod []netip.Addr, ends []<-chan struct{}) {
	if !awaitAll(ctx, ends) {
		return
	}
	d.release(pod)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.finished = append(d.finished, id)
	d.changed()
}

func (d *runningDrains) take() []uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	finished := d.finished
	d.finished = nil
	return finished
}
