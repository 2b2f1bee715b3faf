package logs

import (
	"context"
	"errors"
	"math"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
)

// errShortTail ends a resumed read whose tail begins after the moment from which the log is followed.
var errShortTail = errors.New("the tail may leave out new lines")

// readLog gets the lines of one container from its machine.
type readLog = func(context.Context, Query, func(*apiv1.LogLine) error) error

// Follow passes on the log of one container, which read gets from a machine. While read fails with the code MachineUnreachable,
// Follow resumes as a [Merge] does, with the same notices. Any other result of read ends it.
func Follow(ctx context.Context, machine string, q Query, read readLog, send func(*apiv1.LogLine) error) error {
	f := newFeed(machine, q, nil)
	var first int64   // the time of the first line
	skipTail := false // the tail is too short for the lines that were missed

	for again := false; ; again = true {
		rest, r := f.resumed(skipTail), &reading{feed: f, repeated: f.sameTime}
		if q.Tail > 0 && first != 0 && f.last == first { // the tail may have left out any number of lines with this time
			r.repeated = math.MaxInt
		}

		mayLeaveGap := again && rest.Tail > 0 && !skipTail
		err := read(ctx, rest, func(l *apiv1.LogLine) error {
			if first == 0 && mayLeaveGap && l.GetTimeNs() > f.began.UnixNano() {
				skipTail = true
				return errShortTail
			}
			if first == 0 {
				first = l.GetTimeNs()
			}
			early, atStart := placeOf(l, rest)
			r.store(l, early, atStart) // the queue is empty
			return f.drain(send)
		})
		if errors.Is(err, errShortTail) {
			continue
		}
		if err == nil || ctx.Err() != nil || api.CodeOf(err) != api.MachineUnreachable {
			return err
		}

		f.mu.Lock()
		f.fail(err)
		f.mu.Unlock()
		if err := f.drain(send); err != nil {
			return err
		}
		if err := f.awaitMachine(ctx, read, send); err != nil {
			return err
		}
	}
}

// awaitMachine returns once the machine can be reached. It asks for a log that ends, since a followed one that is quiet gives no sign.
func (f *feed) awaitMachine(ctx context.Context, read readLog, send func(*apiv1.LogLine) error) error {
	probe := Query{Key: f.query.Key, Container: f.query.Container, Tail: 1}
	for syncs.After(ctx, lookEvery) {
		err := read(ctx, probe, func(*apiv1.LogLine) error { return nil })
		if err == nil {
			f.mu.Lock()
			f.endFailure()
			f.mu.Unlock()
			return f.drain(send)
		}
		if api.CodeOf(err) != api.MachineUnreachable {
			return nil // the next read reports it, if it lasts
		}
	}
	return ctx.Err()
}

// drain sends the notice and the first line, if the feed has them.
func (f *feed) drain(send func(*apiv1.LogLine) error) error {
	s := f.state()
	if s.notice != nil {
		if err := send(s.notice); err != nil {
			return err
		}
	}
	if s.line == nil {
		return nil
	}

	f.pop()
	return send(s.line)
}
