package volumes

import (
	"context"
	"time"

	"starling.dev/starling/internal/syncs"
)

// keepPool applies the rules for the space of the pool, once there is one, until the context ends.
func (s *Store) keepPool(ctx context.Context) {
	keeper := poolKeeper{pool: poolIn(s.Dir)}
	for !keeper.exists() {
		if !syncs.Tick(ctx, time.Second) {
			return
		}
	}

	warn := s.warnOnce("can't fit the pool of volumes to the disk")
	for goOn := true; goOn; goOn = keeper.awaitLook(ctx) {
		warn(keeper.balance())
	}
}

// warnOnce returns a function that logs an error, unless it is nil or repeats the last one.
func (s *Store) warnOnce(message string, args ...any) func(error) {
	var last string
	return func(err error) {
		if err != nil && err.Error() != last {
			last = err.Error()
			s.Log.With(args...).Warn(message, "error", err)
		}
	}
}

// writeBackWithin is the time after which the kernel has written all cached data to the disk, with a margin.
const writeBackWithin = time.Minute

// awaitLook waits until balance is due, and returns false if the context ends first. While the pool may have unwritten data, it is due
// as soon as the disk has become tight.
func (p *poolKeeper) awaitLook(ctx context.Context) bool {
	if _, free := space(p.at("fs")); free != p.free {
		p.free, p.changed = free, time.Now()
	}
	if time.Since(p.changed) > writeBackWithin || p.isTight() {
		return syncs.After(ctx, latestLook)
	}

	for range latestLook / soonestLook {
		if !syncs.After(ctx, soonestLook) || p.isTight() {
			break
		}
	}
	return ctx.Err() == nil
}
