package shipping

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// suspectAfter is the number of [unexplained] failures of a batch after which later lines are tried.
	suspectAfter = 4
	// confirmations is the number of times that such a batch must fail again once later lines have passed. The receiver may have
	// recovered just then, or fail at random.
	confirmations = 3
	// maxQueued bounds the batches that are read ahead in search of one that passes.
	maxQueued = 8
)

// rejected means that a receiver works, but will never take some of the lines.
type rejected struct{ reason string }

// tooLarge means that a receiver may take the lines in smaller batches.
type tooLarge struct{ reason string }

// unexplained means that either the receiver is broken, or it can't handle these lines.
type unexplained struct{ reason string }

// postponed means that a receiver demands a pause.
type postponed struct {
	reason string
	wait   time.Duration
}

func (e rejected) Error() string    { return e.reason }
func (e tooLarge) Error() string    { return e.reason }
func (e unexplained) Error() string { return e.reason }
func (e postponed) Error() string   { return e.reason }

// queue holds the lines that were read and not sent yet, and decides which ones a receiver will never take.
type queue struct {
	read func() (batch []excerpt, more bool, err error)
	send func(context.Context, []excerpt) error
	lost func(reason string)

	batches  [][]excerpt // the oldest first; none is empty
	failures int         // the unexplained ones of the first batch
}

// fill reads one more batch, if there are lines. more says that further ones are ready.
func (q *queue) fill() (more bool, err error) {
	batch, more, err := q.read()
	if len(batch) > 0 {
		q.batches = append(q.batches, batch)
	}
	return more, err
}

// advance delivers, splits or gives up the first batch. After an error, that batch is still the first.
func (q *queue) advance(ctx context.Context) error {
	err := q.send(ctx, q.batches[0])
	if is[unexplained](err) {
		q.failures++
		if q.failures >= suspectAfter && q.laterLinesPass(ctx) {
			err = q.confirm(ctx)
		}
	}

	if err = q.record(0, err); err == nil {
		q.failures = 0
	}
	return err
}

// laterLinesPass sends a batch other than the first, and reports whether the receiver has taken it.
func (q *queue) laterLinesPass(ctx context.Context) bool {
	before := len(q.batches)
	if before < maxQueued {
		_, _ = q.fill() // a lasting error is reported once the queue is empty
	}
	if len(q.batches) == 1 {
		return false
	}

	i := len(q.batches) - 1
	if len(q.batches) == before { // the newest has had its turn
		i = 1 + rand.N(before-1)
	}
	err := q.send(ctx, q.batches[i])
	_ = q.record(i, err) // the caller reports the error of the first batch
	return err == nil
}

// confirm repeats the first batch, and returns [rejected] if it keeps failing.
func (q *queue) confirm(ctx context.Context) (err error) {
	for range confirmations {
		if err = q.send(ctx, q.batches[0]); !is[unexplained](err) {
			return err
		}
	}
	return rejected{err.Error() + " to them, and takes later ones"}
}

// record applies the result of sending a batch. It returns the error if the batch must be sent again as it is.
func (q *queue) record(i int, err error) error {
	var parts [][]excerpt
	if is[tooLarge](err) {
		parts = halves(q.batches[i])
	}

	switch {
	case err == nil || parts != nil:
	case is[rejected](err) || is[tooLarge](err):
		q.lost(err.Error())
	default:
		return err
	}
	q.batches = slices.Replace(q.batches, i, i+1, parts...)
	return nil
}

// halves splits a batch between its logs, or else between its lines. It returns nil for a single line.
func halves(batch []excerpt) [][]excerpt {
	if middle := len(batch) / 2; middle > 0 {
		return [][]excerpt{batch[:middle], batch[middle:]}
	}

	log, lines := batch[0].log, batch[0].lines
	if middle := len(lines) / 2; middle > 0 {
		return [][]excerpt{{{log, lines[:middle]}}, {{log, lines[middle:]}}}
	}
	return nil
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
