package outages

import (
	"context"
	"errors"
	"slices"

	"starling.dev/starling/sim/lab"
)

// Layout is the shape of a lab.
type Layout int

// The layouts.
const (
	Three  Layout = iota // three machines in one LAN
	Two                  // two machines in one LAN
	Places               // two rented machines for the visitors, and two in different homes for the pods
)

// workers returns the machines that run pods.
func (l Layout) workers() []int {
	return map[Layout][]int{Three: {1, 2, 3}, Two: {1, 2}, Places: {3, 4}}[l]
}

// Config configures a [Shop].
type Config struct {
	// Program is the absolute path of the peer, and Lab the name of a lab that does not exist.
	Program, Lab string
	Layout       Layout
}

// Shop is a running shop.
type Shop struct {
	cluster
	spec spec
	// solo and db are the machines of these pods before the current event. They differ.
	solo, db   int
	generation int64 // of the volume then
}

// Open starts a lab with the shop. The working directory must be in this module. Unless Open fails, call [Shop.Close].
func Open(ctx context.Context, cfg Config) (*Shop, error) {
	spec, err := newSpec(cfg.Layout)
	if err != nil {
		return nil, err
	}
	c, err := openCluster(ctx, cfg)
	if err != nil {
		return nil, err
	}

	s := &Shop{cluster: *c, spec: spec}
	if err := s.apply(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close removes the lab.
func (s *Shop) Close() error { return s.close() }

// apply applies the spec, and waits for its rollouts.
func (s *Shop) apply(ctx context.Context) error {
	text, err := s.spec.render()
	if err != nil {
		return err
	}

	if err := s.applyText(ctx, text); err != nil {
		return err
	}
	return s.converge(ctx)
}

func (s *Shop) converge(ctx context.Context) error {
	return s.wait(ctx, "converged", "deployment/db", "deployment/backend", "deployment/app", "deployment/solo")
}

// arrange prepares an event: it spreads the replicas, parts solo from the database, and chooses the door.
func (s *Shop) arrange(ctx context.Context) error {
	s.spec.Copied = true // only now, so that the first copy has the table
	s.spec.Apps["app"].Start = 0
	s.spec.Apps["solo"].Volume = ""
	if err := s.apply(ctx); err != nil {
		return err
	}
	if err := s.spread(ctx); err != nil {
		return err
	}
	if err := until(ctx, "the volume has a copy", func() bool { return s.hasCopy(ctx) }); err != nil {
		return err
	}

	s.db, s.generation = s.home(ctx)
	s.solo = without(append(s.machines(ctx, "solo"), s.cfg.Layout.workers()...), s.db, 0)[0]
	if err := s.gather(ctx, "solo", s.solo); err != nil {
		return err
	}

	s.door = without([]int{1, 2, 3}, s.db, s.solo)[0]
	if s.cfg.Layout == Two {
		s.door = s.db
	}
	return nil
}

// spread gives each worker a replica of app and of backend.
func (s *Shop) spread(ctx context.Context) error {
	isEverywhere := func(name string) bool {
		return slices.Equal(slices.Compact(s.machines(ctx, name)), s.cfg.Layout.workers())
	}
	isSpread := func() bool { return isEverywhere("app") && isEverywhere("backend") }
	if isSpread() {
		return nil
	}

	if err := s.peer(ctx, "machine", "balance"); err != nil {
		return err
	}
	return until(ctx, "each machine has replicas", isSpread)
}

// gather moves all pods of an application to one machine, and leaves them free to move again.
func (s *Shop) gather(ctx context.Context, name string, machine int) error {
	app := s.spec.Apps[name]
	isGathered := func() bool { return slices.Equal(s.machines(ctx, name), slices.Repeat([]int{machine}, app.Replicas)) }

	for _, required := range []int{machine, 0} {
		app.Machine = required
		if err := s.apply(ctx); err != nil {
			return err
		}
		if err := until(ctx, name+" runs only on "+lab.Name(machine), isGathered); err != nil {
			return err
		}
	}
	return nil
}
