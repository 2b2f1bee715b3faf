package shipping

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

const (
	// gatherFor is how long new lines collect before they are sent.
	gatherFor = 500 * time.Millisecond
	// sendWithin bounds the sending of one batch.
	sendWithin = 20 * time.Second
	// The pause after a failure doubles from firstRetry to lastRetry.
	firstRetry = 500 * time.Millisecond
	lastRetry  = 32 * time.Second
	// maxPostponed bounds the pause that a receiver can demand, since the logs are rotated meanwhile.
	maxPostponed = 5 * time.Minute
)

// receiver takes lines.
type receiver interface {
	send(context.Context, []excerpt) error
	close()
}

// sender sends the logs to one receiver.
type sender struct {
	cfg     Config
	entry   string
	entries map[string]string
	health  *health
	backlog backlog

	to    receiver // nil until an attempt needs it
	queue queue
}

func (s *sender) run(ctx context.Context) {
	defer s.disconnect()
	defer func() { s.warn(s.backlog.close()) }()
	s.backlog.lost = func(what string) {
		s.health.lost(what, "keep the receiver running, or raise resources.logs of the container so that its lines can wait longer")
	}
	s.queue = queue{read: s.backlog.read, send: s.send, lost: func(reason string) {
		s.health.lost(reason, "look for the reason in the receiver's own log; many limit the age, size or rate of lines")
	}}

	backoff := retry.Backoff{First: firstRetry, Max: lastRetry}
	for ctx.Err() == nil {
		more, err := s.attempt(ctx)
		if ctx.Err() != nil {
			return
		}
		s.warn(s.backlog.saveIfDue())

		if s.health.attempted(err) == failuresToReport {
			s.cfg.Log.Warn("can't ship logs; retrying", "receiver", s.entry, "error", err)
		}
		if err != nil {
			s.disconnect()
			syncs.After(ctx, retryDelay(backoff.Next(), err))
			continue
		}

		backoff.Reset()
		if !more {
			s.backlog.await(ctx)
			syncs.After(ctx, gatherFor)
		}
	}
}

// attempt sends one batch. more says that the next one is ready.
func (s *sender) attempt(ctx context.Context) (more bool, err error) {
	if err := s.backlog.refresh(ctx); err != nil {
		return false, err
	}
	if err := s.connect(ctx); err != nil {
		return false, err
	}
	if len(s.queue.batches) == 0 {
		if more, err = s.queue.fill(); err != nil {
			return false, err
		}
	}

	if len(s.queue.batches) > 0 {
		if err := s.queue.advance(ctx); err != nil {
			return false, err
		}
	}
	if len(s.queue.batches) > 0 {
		return true, nil
	}
	s.backlog.commit()
	return more, nil
}

func (s *sender) send(ctx context.Context, batch []excerpt) error {
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	return s.to.send(ctx, batch)
}

// retryDelay returns the wait after a failure. Its jitter keeps the machines from retrying together.
func retryDelay(pause time.Duration, err error) time.Duration {
	demand, _ := errors.AsType[postponed](err)
	wait := max(pause, min(demand.wait, maxPostponed))
	return wait + rand.N(wait/4)
}

func (s *sender) connect(ctx context.Context) (err error) {
	if s.to != nil {
		return nil
	}

	var headers map[string]string
	if s.entry == entryOTLP {
		if headers, err = s.cfg.Headers(ctx); err != nil {
			return fmt.Errorf("read secret/%s: %w", logs.Shipping, err)
		}
	}
	s.to, err = newReceiver(s.entry, s.entries, headers, s.cfg.Machine(), s.health.lost)
	return err
}

func (s *sender) disconnect() {
	if s.to != nil {
		s.to.close()
		s.to = nil
	}
}

func (s *sender) warn(err error) {
	if err != nil {
		s.cfg.Log.Warn("can't record which lines were shipped; a restart will repeat some", "receiver", s.entry, "error", err)
	}
}
