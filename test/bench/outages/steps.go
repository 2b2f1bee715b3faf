package outages

import (
	"context"
	"time"

	"starling.dev/starling/internal/syncs"
)

// experiment is the state of one run of an event.
type experiment struct {
	shop     *Shop
	machine  int // that the event hits
	visitors *visitors
	began    time.Time // of the measurement
	newHome  time.Duration
}

// step is one action or wait of an event. Its context ends with the event.
type step func(context.Context, *experiment) error

// script lists the steps of an event. One of them is begin.
type script []step

func (s script) run(ctx context.Context, t *experiment) error {
	for _, do := range s {
		if err := do(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// begin starts the visitors, and then the measurement.
func begin(ctx context.Context, t *experiment) error {
	for _, stream := range []Stream{App, Solo, Order} {
		t.visitors.send(ctx, stream, t.shop.door)
	}

	err := t.visitors.awaitCalm(ctx, calmFor)
	t.began = time.Now()
	return err
}

func visitThere(ctx context.Context, t *experiment) error {
	t.visitors.send(ctx, There, t.machine)
	return nil
}

func pause(d time.Duration) step {
	return func(ctx context.Context, _ *experiment) error {
		syncs.After(ctx, d)
		return ctx.Err()
	}
}

func calm(d time.Duration) step {
	return func(ctx context.Context, t *experiment) error { return t.visitors.awaitCalm(ctx, d) }
}

// recovery waits for a longer calm, since a fault may take some time to show.
func recovery(ctx context.Context, t *experiment) error {
	return t.visitors.awaitCalm(ctx, 20*time.Second)
}

func converge(ctx context.Context, t *experiment) error { return t.shop.converge(ctx) }

func powerOff(ctx context.Context, t *experiment) error { return t.shop.lab.Kill(ctx, t.machine) }

// start starts the machine, or only its peer.
func start(ctx context.Context, t *experiment) error { return t.shop.lab.Start(ctx, t.machine) }

func newHome(ctx context.Context, t *experiment) error {
	err := until(ctx, "the volume has a new home", func() bool {
		home, generation := t.shop.home(ctx)
		return home != t.machine && generation > t.shop.generation
	})
	t.newHome = time.Since(t.began)
	return err
}
