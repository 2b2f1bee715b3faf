package logs

import (
	"context"
	"math"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/wake"
)

// Follow passes on the log of one container, which read gets from a machine. While read fails with the code MachineUnreachable,
// Follow resumes as a [Merge] does, with the same notices. Any other result of read ends it.
func Follow(
	ctx context.Context, machine string, q Query,
	read func(context.Context, Query, func(*apiv1.LogLine) error) error, send func(*apiv1.LogLine) error,
) error {
	f := newFeed(machine, q, nil)
	var first int64 // the time of the first line

	for late := false; ; late = true {
		rest, r := f.resumed(late), &reading{feed: f, repeated: f.sameTime}
		if q.Tail > 0 && first != 0 && f.last == first { // the tail may have left out any number of lines with this time
			r.repeated = math.MaxInt
		}

		err := read(ctx, rest, func(l *apiv1.LogLine) error {
			if first == 0 {
				first = l.GetTimeNs()
			}
			early, atStart := placeOf(l, rest)
			r.store(l, early, atStart) // the queue is empty
			return f.drain(send)
		})
		if err == nil || ctx.Err() != nil || api.CodeOf(err) != api.MachineUnreachable {
			return err
		}

		f.mu.Lock()
		f.fail(err)
		f.mu.Unlock()
		if err := f.drain(send); err != nil {
			return err
		}
		if !wake.After(ctx, lookEvery) {
			return ctx.Err()
		}
	}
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
