package outages

import (
	"context"
	"slices"
	"time"
)

// cutPower leaves a machine without power during some steps.
func cutPower(meanwhile ...step) script {
	return slices.Concat(script{begin, powerOff}, meanwhile, script{start})
}

func partition(d time.Duration) script {
	cut := func(_ context.Context, t *experiment) error {
		return t.shop.lab.Partition([][]int{without(Three.workers(), t.machine), {t.machine}})
	}
	heal := func(_ context.Context, t *experiment) error { return t.shop.lab.Heal() }
	return script{visitThere, begin, cut, pause(d), heal, recovery}
}

func blackout(d time.Duration) script {
	off := func(ctx context.Context, t *experiment) error { return atOnce(ctx, Three.workers(), t.shop.lab.Kill) }
	on := func(ctx context.Context, t *experiment) error { return atOnce(ctx, Three.workers(), t.shop.lab.Start) }
	return script{begin, off, pause(d), on, calm(calmFor)}
}

func forget() script {
	return script{begin, func(_ context.Context, t *experiment) error { return t.shop.lab.Forget(t.machine) }, recovery}
}

func renumber() script {
	change := func(_ context.Context, t *experiment) error {
		_, err := t.shop.lab.Renumber(t.machine)
		return err
	}
	return script{begin, change, recovery}
}

// loseCarrier hits the rented machine that connects the homes. The visitors enter at the other.
func loseCarrier() script {
	aim := func(ctx context.Context, t *experiment) error {
		err := until(ctx, "a machine carries the tunnel between the homes", func() bool {
			t.machine = t.shop.carrier(ctx, t.shop.db)
			return t.machine != 0
		})
		t.shop.door = without([]int{1, 2}, t.machine)[0]
		return err
	}
	return append(script{aim}, cutPower(recovery)...)
}
