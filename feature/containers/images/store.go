package images

import (
	"context"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/pressure"
)

// Store implements [StandbyStore] with containerd.
type Store struct {
	Images *imagestore.Store
	Puller *Puller
	// Needed returns the needed images, where workloads on other machines don't keep some digests.
	Needed func(ctx context.Context, spare []string) (imagestore.Needed, error)
}

// Fetch implements [StandbyStore].
func (s Store) Fetch(ctx context.Context, ref string) error {
	return s.Puller.Prefetch(ctx, s.Images, ref)
}

// Arriving implements [StandbyStore].
func (s Store) Arriving() []string { return imagestore.Arriving(s.Images) }

// Room implements [StandbyStore].
func (s Store) Room(ctx context.Context) (pressure.Room, error) {
	return pressure.ImageRoom(ctx, s.Images)
}

// Evict implements [StandbyStore].
func (s Store) Evict(ctx context.Context, digests, keep []string) error {
	needed := func(ctx context.Context) (imagestore.Needed, error) { return s.Needed(ctx, digests) }
	kept := func(context.Context) ([]string, error) { return keep, nil }
	_, err := s.Images.Collect(ctx, WithStandby(needed, kept), 0)
	return err
}
