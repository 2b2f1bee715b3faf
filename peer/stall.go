package peer

import (
	"context"
	"errors"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// stallAfter is how long the disk may take for one call before it counts as stalled. Commands then get an error
// instead of waiting for it.
const stallAfter = 4 * time.Second

// ErrStalled means that the driver has been waiting for its disk for some seconds.
var ErrStalled = errors.New("the disk of this machine does not answer")

// stallWatch notices a call of the disk that does not return. The zero value is ready for use.
type stallWatch struct {
	mu sync.Mutex
	// answering ends when a call stalls. It is nil until it is needed, and again once that call has returned.
	answering context.Context
	stall     context.CancelCauseFunc
}

func (w *stallWatch) current() (context.Context, context.CancelCauseFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.answering == nil {
		w.answering, w.stall = context.WithCancelCause(context.Background())
	}
	return w.answering, w.stall
}

// during makes a call of the disk. Calls must not overlap.
func (w *stallWatch) during(call func()) {
	_, stall := w.current()
	timer := time.AfterFunc(stallAfter, func() { stall(api.Errorf(api.DiskFailed, "%w", ErrStalled)) })
	call()
	if timer.Stop() {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.answering = nil
}

type impatientKey struct{}

// Impatient returns a context whose queries fail with [ErrStalled] instead of waiting for a stalled disk.
func Impatient(ctx context.Context) context.Context {
	return context.WithValue(ctx, impatientKey{}, true)
}

// Down returns why the core does not run: its disk refuses writes, or has stalled. It returns nil if the core runs.
// A core that is down neither votes nor renews leases.
func (d *Driver) Down() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.down != nil {
		return d.down
	}
	answering, _ := d.stalls.current()
	return context.Cause(answering)
}

// Probe returns when the core has answered, or has a reason not to: its disk has stalled, or it replays a long log. If the core
// hangs, Probe blocks until the context ends.
func (d *Driver) Probe(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	noReplay, _ := d.replays.current()
	defer context.AfterFunc(noReplay, cancel)()

	_ = d.Query(Impatient(ctx), func(*Core) {})
}

// open opens the disk. After a failure, that may hang like any other call. Otherwise it only takes long for a long log.
func (d *Driver) open(ctx context.Context) (core *Core, disk Disk, err error) {
	watch := &d.stalls
	if d.Down() == nil {
		watch = &d.replays
	}
	watch.during(func() { core, disk, err = d.cfg.Open(ctx) })
	return core, disk, err
}
