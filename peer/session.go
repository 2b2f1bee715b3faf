package peer

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// session runs one core, until its disk fails or it must be rebuilt.
type session struct {
	d       *Driver
	core    *Core
	disk    Disk
	wake    time.Time
	more    bool
	actions sync.WaitGroup
	cancels map[uint64]context.CancelFunc // of running actions; only Run's goroutine uses it
	queries []query
	stepped bool        // something happened since the last turn
	saving  atomic.Bool // a checkpoint is being written
}

func (s *session) run(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		if err := s.turn(ctx); err != nil {
			return err
		}
		if s.more {
			timer.Reset(0)
		} else {
			timer.Reset(s.untilWake())
		}
		select {
		case <-ctx.Done():
			s.saveLast()
			return ctx.Err()
		case <-timer.C:
			s.step(Tick{})
		case e := <-s.d.events:
			s.take(e)
			s.drain(isBatchable(e))
		}
	}
}

// longest is the maximum sleep of a session.
const longest = time.Minute

func (s *session) untilWake() time.Duration {
	if s.wake.IsZero() {
		return longest
	}
	return min(max(time.Until(s.wake), 0), longest)
}

func (s *session) take(e any) {
	switch e := e.(type) {
	case query:
		s.queries = append(s.queries, e)
	case requested:
		if e.id > s.d.lastFailed {
			s.step(e.event)
		}
	case Event:
		switch e := e.(type) {
		case engine.ActionDone:
			delete(s.cancels, e.Action)
		case engine.HostScanned: // nothing repeats it if the turn's commit fails
			s.d.kept = append(s.d.kept, e)
		}
		s.step(e)
	}
}

func (s *session) step(e Event) {
	s.d.version.Add(1)
	s.stepped = true
	if s.d.cfg.Boot != nil {
		s.core.Boot(s.d.cfg.Boot())
	}
	s.core.Step(time.Now(), e)
}

// isBatchable reports whether an event needs a sync, and many goroutines may post its like at once.
func isBatchable(e any) bool {
	switch e.(type) {
	case requested, engine.ActionDone:
		return true
	}
	return false
}

// drain takes all queued events, so that they share the turn's sync. With yield, it first lets the goroutines run
// that are about to post more. That wakes another thread.
func (s *session) drain(yield bool) {
	yielded := false
	for n := 0; n < turnLimit; {
		select {
		case e := <-s.d.events:
			s.take(e)
			n, yielded = n+1, false
			yield = yield || isBatchable(e)
		default:
			if yielded || !yield {
				return
			}
			runtime.Gosched()
			yielded = true
		}
	}
}

// turn carries out one Ready. It commits before it sends or starts anything in this peer's name, since other peers
// must not see state that a crash can lose. Relayed entries are already durable at their author, so they need
// not wait.
func (s *session) turn(ctx context.Context) error {
	if !s.stepped { // there are only queries
		s.answerQueries()
		s.saveIfDue(ctx)
		return nil
	}
	s.stepped = false
	r := s.core.Ready()
	for _, e := range r.Relay {
		s.send(e)
	}
	if !r.Commit.Empty() {
		var err error
		s.d.stalls.during(func() { err = s.disk.Commit(r.Commit) })
		s.d.saved(err)
		if err != nil {
			return fmt.Errorf("make the turn durable: %w", err)
		}
	}
	s.d.kept = nil
	for _, e := range r.Send {
		s.send(e)
	}
	for _, to := range r.Serve {
		s.serve(to)
	}
	for _, id := range r.Cancel {
		if cancel, ok := s.cancels[id]; ok {
			cancel()
		}
	}
	for _, lease := range r.Leases {
		s.d.cfg.Host.Leases().Tell(lease)
	}
	for _, a := range r.Start {
		s.start(ctx, a)
	}
	s.d.answer(r.Answers)
	s.core.Advance()
	s.wake = r.Wake
	s.more = len(r.Serve) > 0
	s.d.cfg.Verifier.Update(s.core.turn.Trust.Known)
	s.answerQueries()
	if !r.Commit.Empty() || r.Looked {
		s.d.wakeWatchers(r.LookedHere || len(r.Commit.Local) > 0)
	}
	if r.Rebuild {
		return errRebuild
	}
	s.saveIfDue(ctx)
	return nil
}

func (s *session) answerQueries() {
	for len(s.queries) > 0 {
		q := s.queries[0]
		q.do(s.core) // panics if the checkpoint is rotten; stop answers then
		s.queries = s.queries[1:]
		q.done <- nil
	}
}

func (s *session) send(e wire.Envelope) {
	if err := s.d.cfg.Transport.Send(e.To, wire.Encode(e.Message)); err != nil {
		s.d.cfg.Logger.Debug("message dropped", "to", e.To, "error", err)
	}
}

// stop cancels the running actions and waits for them. Their starts are on disk, so the next core
// checks whether they took effect.
func (s *session) stop() {
	for _, cancel := range s.cancels {
		cancel()
	}
	ended := make(chan struct{})
	go func() {
		s.actions.Wait()
		close(ended)
	}()
	for running := true; running || len(s.d.events) > 0; {
		select {
		case <-ended:
			running, ended = false, nil
		case e := <-s.d.events:
			s.d.keep(e, errStopping)
		}
	}
	for _, q := range s.queries {
		q.done <- errStopping
	}
}

// limit returns a context that ends with the cause [context.DeadlineExceeded] when the action times out.
func limit(ctx context.Context, a turn.Action) (context.Context, context.CancelFunc) {
	if !a.Step.UntilStalled {
		return context.WithTimeout(ctx, a.Timeout)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	watchdog := time.AfterFunc(a.Timeout, func() { cancel(context.DeadlineExceeded) })
	ctx = lifecycle.OnProgress(ctx, func() { watchdog.Reset(a.Timeout) })

	return ctx, func() {
		watchdog.Stop()
		cancel(nil)
	}
}
