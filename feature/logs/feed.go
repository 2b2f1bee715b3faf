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
	"starling.dev/starling/internal/syncs"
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
	room    chan struct{} // capacity 1: lines have left the queue
	hasPods bool          // only for the merge's goroutine

	mu      sync.Mutex // guards the fields below
	queue   []queued
	bytes   int                     // of the queue
	stop    context.CancelCauseFunc // nil unless the machine is being read
	live    bool                    // the merge no longer waits for the machine's backlog
	hasLog  bool
	backlog int            // the lines that it has announced, if the query has a tail
	short   int            // those of them that it has failed to send, unknown to the merge yet
	failed  bool           // since the last line
	resumes bool           // it has failed at least once
	notice  *apiv1.LogLine // not sent yet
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
	notice                   *apiv1.LogLine
	short                    int
}

func newFeed(name string, q Query, arrived chan<- struct{}) *feed {
	return &feed{name: name, query: q, began: time.Now(), arrived: arrived, room: make(chan struct{}, 1)}
}

// state returns each notice and each shortfall once.
func (f *feed) state() state {
	f.mu.Lock()
	defer f.mu.Unlock()

	s := state{reading: f.stop != nil, inBacklog: f.stop != nil && !f.live, full: f.bytes >= queueBytes, notice: f.notice}
	s.short, f.short, f.notice = f.short, 0, nil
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
	if f.live || f.bytes <= queueBytes/2 { // within the backlog, a wake-up for each line would cost more than the line
		syncs.Signal(f.room)
	}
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
		f.live = late || f.failed // the merge waits for no machine twice
		q := f.resumed(f.live)
		r := &reading{feed: f, stop: f.stop, repeated: f.sameTime, tail: q.Tail}
		running.Go(func() { r.run(ctx, m, q) }) // no fanout: each stream starts, fails and resumes at its own time
	}
}

// resumed returns the query for the lines that have not been received. After a failure, a query without a tail always has a start,
// since a machine announces rotated lines only from there on.
func (f *feed) resumed(late bool) Query {
	q := f.query
	switch {
	case f.last != 0 && time.Unix(0, f.last).Before(q.Since):
		q.Tail = 0
	case f.last != 0:
		q.Tail, q.Since = 0, time.Unix(0, f.last)
	case f.resumes && q.Tail == 0 && q.Since.IsZero():
		q.Since = time.UnixMilli(1) // in a request, 0 means no start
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

	f.resumes = true
	f.failed, f.notice = true, notice(f.name, fmt.Sprintf("the lines of %s are missing: %v", f.name, err), false)
}

// endFailure notes that the machine has answered. The caller holds the lock.
func (f *feed) endFailure() {
	if f.failed {
		f.failed, f.notice = false, notice(f.name, f.name+" answers again; the lines that were missing follow", true)
	}
}

// notice returns a line about a machine. With resolves, it says that the earlier ones no longer hold.
func notice(machine, text string, resolves bool) *apiv1.LogLine {
	return &apiv1.LogLine{TimeNs: time.Now().UnixNano(), Stream: StreamNotice, Machine: machine, Line: []byte(text), Resolves: resolves}
}

// reading is one call to a machine.
type reading struct {
	feed *feed
	stop context.CancelCauseFunc
	// silence ends the call. It runs only while the call waits for a line of the backlog.
	silence  *time.Timer
	caughtUp bool      // the backlog has ended
	progress time.Time // of the last line that was queued
	named    bool      // a notice has said that the merge waits for the machine
	counted  bool      // the machine has announced its backlog
	tail     int       // the most lines that it may announce
	owed     int       // announced lines that have not come yet
	repeated int       // lines at the feed's last time that an earlier call has received
}

func (r *reading) run(ctx context.Context, m Machine, q Query) {
	f := r.feed
	r.silence = time.AfterFunc(patience, func() { r.stop(errors.New("it does not answer in time")) })
	r.progress = time.Now()

	err := m.Read(ctx, q, func(l *apiv1.LogLine) error {
		r.silence.Stop()
		early, atStart := placeOf(l, q)
		if err := r.take(ctx, l, early, atStart); err != nil {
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
	r.endBacklog()
	r.stop(nil)
	f.stop = nil
	syncs.Signal(f.arrived)
}

// placeOf compares a line with the start of a query. A request has only milliseconds, so a line may be too early, or at the very time
// from which it was asked for.
func placeOf(l *apiv1.LogLine, q Query) (early, atStart bool) {
	from := q.Since.UnixNano()
	return !q.Since.IsZero() && l.GetTimeNs() < from, l.GetTimeNs() == from
}

// take handles a line, and waits while the queue is full.
func (r *reading) take(ctx context.Context, l *apiv1.LogLine, early, atStart bool) error {
	switch stream := l.GetStream(); {
	case stream == StreamCount && r.counted, stream == StreamLive && (r.caughtUp || !r.feed.query.Follow):
		return errors.New("its stream is out of order")
	case !r.caughtUp && time.Since(r.progress) > mostBusy:
		return errors.New("its search takes too long; narrow it with --since")
	}

	r.nameIfSlow()
	for l.GetStream() != StreamBusy && r.store(l, early, atStart) {
		if !syncs.Await(ctx, r.feed.room) {
			return ctx.Err()
		}
	}
	syncs.Signal(r.feed.arrived)
	return nil
}

// nameIfSlow says once that the merge waits for this machine.
func (r *reading) nameIfSlow() {
	f := r.feed
	f.mu.Lock()
	defer f.mu.Unlock()

	if !r.named && !f.live && time.Since(r.progress) > patience {
		r.named, f.notice = true, notice(f.name, "waiting for "+f.name+", which is still searching", false)
	}
}

// endBacklog discounts the lines that were announced and not sent, so that they displace no others from the tail. The caller holds
// the feed's lock.
func (r *reading) endBacklog() {
	f := r.feed
	switch {
	case f.failed:
	case r.owed > 0:
		f.notice = notice(f.name, f.name+" has sent fewer lines than it announced; the tail may be short", false)
	case r.named:
		f.notice = notice(f.name, f.name+" has ended its search", true)
	}
	r.named = false
	f.short, r.owed = f.short+r.owed, 0
}

// store applies a line to the feed, unless it reports that the queue is full.
func (r *reading) store(l *apiv1.LogLine, early, atStart bool) (full bool) {
	f := r.feed
	f.mu.Lock()
	defer f.mu.Unlock()

	f.endFailure()

	switch {
	case l.GetStream() == StreamCount:
		n, _ := strconv.Atoi(string(l.GetLine())) // it has no number without a tail
		r.counted, r.owed = true, max(0, min(n, r.tail))
		f.hasLog, f.backlog = true, f.backlog+r.owed
	case l.GetStream() == StreamLive:
		r.caughtUp, f.live = true, true
		r.endBacklog()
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
		r.progress, r.owed = time.Now(), max(0, r.owed-1)
		f.queue = append(f.queue, queued{l, time.Now(), f.live})
		f.bytes += len(l.GetLine()) + lineBytes
		if l.GetTimeNs() != f.last {
			f.last, f.sameTime = l.GetTimeNs(), 0
		}
		f.sameTime++
	}
	return false
}
