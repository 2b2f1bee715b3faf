package sources

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
)

// A slice of a long read ends after sliceSteps steps, or with the first step that ends after sliceTime.
const (
	sliceSteps = 512
	sliceTime  = 30 * time.Millisecond
)

// LongRead is a read of many objects. All its functions but Between run on the core.
type LongRead struct {
	// Begin discards any earlier results, and returns the number of steps. It is called again if the core is replaced, as after a
	// failure of its disk.
	Begin func(*peer.Core) (steps int)
	// Step does the work for one object. It counts from 0.
	Step func(c *peer.Core, i int)
	// After ends each slice. Optional.
	After func(c *peer.Core, done bool) *api.Error
	// Between follows each slice, outside of the core. Optional.
	Between func() error
}

// InSlices runs a long read, and lets the core take its turns between the slices. A read of at most sliceSteps steps is one slice,
// so it sees a single state.
func (read Read) InSlices(ctx context.Context, r LongRead) error {
	var core *peer.Core
	var next, steps int
	slice := func(c *peer.Core) *api.Error {
		if c != core {
			core, next, steps = c, 0, r.Begin(c)
		}

		deadline := time.Now().Add(sliceTime)
		for range min(steps-next, sliceSteps) {
			r.Step(c, next)
			next++
			if steps > sliceSteps && time.Now().After(deadline) {
				break
			}
		}

		if r.After == nil {
			return nil
		}
		return r.After(c, next == steps)
	}

	for core == nil || next < steps {
		err := read(ctx, slice)
		if err == nil && r.Between != nil {
			err = r.Between()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
