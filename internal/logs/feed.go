package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/wake"
)

const (
	// queueBytes limits the lines of one machine that wait for their turn. Each costs lineBytes beside its text.
	queueBytes = 256 << 10
	lineBytes  = 256
	// patience is how long a machine may be silent within its backlog, and mostBusy how long it may search for one line.
	patience = 4 * time.Second
	mostBusy = 2 * time.Minute
)

// errLeft ends the stream of a machine that has no more selected logs, which needs no notice.
var errLeft = errors.New("the machine is no longer asked")

// feed receives the stream of one machine, and resumes it after a failure.
type feed struct {
	name    string
	query   Query
	began   time.Time
	arrived chan<- struct{}
	room    chan struct{} // capacity 1: a line has left the queue
	hasPods bool          // only for the merge's goroutine

	mu      sync.Mutex // guards the fields below
	queue   []queued
	bytes   int                     // of the queue
	stop    context.CancelCauseFunc // nil unless the machine is being read
	live    bool                    // the merge no longer waits for the machine's backlog
	hasLog  bool
	backlog int    // its lines, if the query has a tail
	failed  bool   // since the last line
	notice  string // not sent yet
	// The stream resumes at the time last, after the sameTime lines that were received with exactly that time.
	last     int64
	sameTime int
}

type queued struct {
	line    *apiv1.LogLine
	arrived time.Time
	live    bool
}

// state is a feed as the merge sees it. Its line is nil if none is queued.
type state struct {
	queued
	reading, inBacklog, full bool
	notice                   string
}

func newFeed(name string, q Query, arrived chan<- struct{}) *feed {
	return &feed{name: name, query: q, began: time.Now(), arrived: arrived, room: make(chan struct{}, 1)}
}

// state returns each notice once.
func (f *feed) state() state {
	f.mu.Lock()
	defer f.mu.Unlock()

	s := state{reading: f.stop != nil, inBacklog: f.stop != nil && !f.live, full: f.bytes >= queueBytes, notice: f.notice}
	f.notice = ""
	if len(f.queue) > 0 {
		s.queued = f.queue[0]
	}
	return s
}

func (f *feed) outcome() (backlog int, hasLog, failed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.backlog, f.hasLog, f.failed
}

func (f *feed) pop() {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.bytes -= len(f.queue[0].line.GetLine()) + lineBytes
	f.queue[0] = queued{}
	f.queue = f.queue[1:]
	wake.Signal(f.room)
}

// keepReading starts or stops the reading of a machine. With late, the merge has begun, and does not wait for its backlog.
func (f *feed) keepReading(ctx context.Context, m Machine, late bool, running *sync.WaitGroup) {
	f.mu.Lock()
	defer f.mu.Unlock()

	switch {
	case m.Absent != nil && f.stop != nil:
		f.stop(m.Absent)
	case m.Absent != nil:
		f.fail(m.Absent)
	case f.stop == nil:
		ctx, f.stop = context.WithCancelCause(ctx)
		f.live = late
		r := &reading{feed: f, stop: f.stop, repeated: f.sameTime}
		q := f.resumed(late)
		running.Go(func() { r.run(ctx, m, q) })
	}
}

// resumed returns the query for the lines that have not been received.
func (f *feed) resumed(late bool) Query {
	q := f.query
	switch {
	case f.last != 0 && time.Unix(0, f.last).Before(q.Since):
		q.Tail = 0
	case f.last != 0:
		q.Tail, q.Since = 0, time.Unix(0, f.last)
	case late && q.Tail != 0 && q.Since.Before(f.began):
		q.Tail, q.Since = 0, f.began
	}
	return q
}

// fail notes the first of a series of failures. The caller holds the lock.
func (f *feed) fail(err error) {
	if f.failed || errors.Is(err, errLeft) {
		return
	}

	f.failed, f.notice = true, fmt.Sprintf("the lines of %s are missing: %v", f.name, err)
}

// reading is one call to a machine.
type reading struct {
	feed *feed
	stop context.CancelCauseFunc
	// silence ends the call. It runs only while the call waits for a line of the backlog.
	silence  *time.Timer
	caughtUp bool      // the backlog has ended
	progress time.Time // of the last line
	repeated int       // lines at the feed's last time that an earlier call has received
}

func (r *reading) run(ctx context.Context, m Machine, q Query) {
	f, from := r.feed, q.Since.UnixNano()
	r.silence = time.AfterFunc(patience, func() { r.stop(errors.New("it does not answer in time")) })
	r.progress = time.Now()

	err := m.Read(ctx, q, func(l *apiv1.LogLine) error {
		r.silence.Stop()
		if err := r.take(ctx, l, !q.Since.IsZero() && l.GetTimeNs() < from, l.GetTimeNs() == from); err != nil {
			return err
		}
		if !r.caughtUp {
			r.silence.Reset(patience)
		}
		return nil
	})
	r.silence.Stop()
	if err == nil && q.Follow {
		err = errors.New("its peer has stopped")
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil {
		f.fail(cmp.Or(context.Cause(ctx), err))
	}
	r.stop(nil)
	f.stop = nil
	wake.Signal(f.arrived)
}

// take handles a line, and waits while the queue is full. A request has only milliseconds, so a line may be too early, or at the
// very time from which it was asked for.
func (r *reading) take(ctx context.Context, l *apiv1.LogLine, early, atStart bool) error {
	if l.GetStream() == StreamBusy {
		if time.Since(r.progress) > mostBusy {
			return errors.New("its search takes too long; narrow it with --since")
		}
		return nil
	}

	for r.store(l, early, atStart) {
		if !wake.On(ctx, r.feed.room) {
			return ctx.Err()
		}
	}
	r.progress = time.Now()
	wake.Signal(r.feed.arrived)
	return nil
}

// store applies a line to the feed, unless it reports that the queue is full.
func (r *reading) store(l *apiv1.LogLine, early, atStart bool) (full bool) {
	f := r.feed
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.failed {
		f.failed, f.notice = false, f.name+" answers again; the lines that were missing follow"
	}

	switch {
	case l.GetStream() == StreamCount:
		n, _ := strconv.Atoi(string(l.GetLine())) // it has no number without a tail
		f.hasLog, f.backlog = true, max(0, min(n, f.query.Tail))
	case l.GetStream() == StreamLive:
		r.caughtUp, f.live = true, true
		if l.GetTimeNs() > f.last {
			f.last, f.sameTime = l.GetTimeNs(), 0
		}
	case early:
	case atStart && r.repeated > 0:
		r.repeated--
	case f.bytes >= queueBytes:
		return true
	default:
		l.Machine = f.name
		f.queue = append(f.queue, queued{l, time.Now(), f.live})
		f.bytes += len(l.GetLine()) + lineBytes
		if l.GetTimeNs() != f.last {
			f.last, f.sameTime = l.GetTimeNs(), 0
		}
		f.sameTime++
	}
	return false
}
