package peer

import (
	"context"
	"time"

	"starling.dev/starling/peer/engine"
)

// reopenAfter is the interval at which a failed disk is retried.
const reopenAfter = 2 * time.Second

// rest waits before a disk that can't be read is opened again.
func (d *Driver) rest(ctx context.Context, why error) {
	over := time.After(reopenAfter)
	for {
		select {
		case <-ctx.Done():
			return
		case <-over:
			return
		case e := <-d.events:
			d.keep(e, why)
		}
	}
}

// keep takes an event while no core runs. It answers a query with the error, and keeps an event
// that its sender doesn't repeat.
func (d *Driver) keep(e any, why error) {
	if q, ok := e.(query); ok {
		q.done <- asError(why)
	} else if isOutside(e) {
		d.kept = append(d.kept, e.(Event))
	}
}

// isOutside reports whether an event carries state that is not on disk and that its sender does not
// repeat.
func isOutside(e any) bool {
	switch e.(type) {
	case Membership, Connection, engine.Probed, engine.HostScanned:
		return true
	}
	return false
}

// rest answers queries until the disk can be written again.
func (s *session) rest(ctx context.Context) {
	again := time.NewTicker(reopenAfter)
	defer again.Stop()
	for {
		s.answerQueries()
		select {
		case <-ctx.Done():
			return
		case <-again.C:
			if s.disk.Ready() == nil {
				return
			}
		case e := <-s.d.events:
			if _, ok := e.(query); ok || isOutside(e) {
				s.step(Tick{})
				s.take(e)
			}
		}
	}
}
