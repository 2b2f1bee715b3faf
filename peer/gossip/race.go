package gossip

import (
	"context"
	"errors"
	"net"
	"time"
)

// headStart is the delay before the next address or way is tried in parallel.
const headStart = 250 * time.Millisecond

// attempt is one way to open a connection.
type attempt struct {
	// after is the head start of the attempts before this one. It ends early once they have all failed.
	after time.Duration
	open  func(context.Context) (net.Conn, error)
}

// race makes the attempts in order, and overlaps slow ones. It returns the first connection, or the errors of all attempts in
// their order. The other attempts are cancelled.
func race(ctx context.Context, attempts []attempt) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type result struct {
		index int
		conn  net.Conn
		err   error
	}
	results, over := make(chan result), make(chan struct{})
	defer close(over)
	begin := func(i int) {
		c, err := attempts[i].open(ctx)
		select {
		case results <- result{i, c, err}:
		case <-over:
			if err == nil {
				c.Close()
			}
		}
	}

	errs := make([]error, len(attempts))
	next := time.NewTimer(0)
	defer next.Stop()
	for begun, failed := 0, 0; failed < len(attempts); {
		select {
		case <-next.C:
			go begin(begun)
			begun++
			if begun < len(attempts) {
				next.Reset(attempts[begun].after)
			}
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}
			if !errors.Is(r.err, errNoCarrier) && !errors.Is(r.err, errNoRoute) { // they say nothing about the machine
				errs[r.index] = r.err
			}
			failed++
			if failed == begun && begun < len(attempts) {
				next.Reset(0)
			}
		}
	}
	return nil, errors.Join(errs...)
}
