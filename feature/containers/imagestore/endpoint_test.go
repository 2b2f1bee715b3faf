package imagestore

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// trickle sends one byte in each interval, a number of times, and then nothing until its context ends.
type trickle struct {
	ctx      context.Context
	interval time.Duration
	left     int
}

func (r *trickle) Read([]byte) (int, error) {
	if r.left == 0 {
		<-r.ctx.Done()
		return 0, r.ctx.Err()
	}

	select {
	case <-r.ctx.Done():
		return 0, r.ctx.Err()
	case <-time.After(r.interval):
		r.left--
		return 1, nil
	}
}

func TestATransferEndsOnlyWhenItStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		reports := 0
		source := io.NopCloser(&trickle{ctx: ctx, interval: stalled - time.Second, left: 1000})
		body := &watchedBody{ReadCloser: source, ctx: ctx, cancel: cancel, arrived: func() { reports++ }}

		got, err := io.ReadAll(body)
		if len(got) != 1000 || reports != 1000 || !errors.Is(err, errStalled) {
			t.Errorf("%d bytes, %d reports of progress, %v", len(got), reports, err)
		}
	})
}
