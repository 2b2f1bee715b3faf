package machine

import (
	"context"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/peer"
)

// ErrClusterTooOld ends a peer that [Floor] has refused.
var ErrClusterTooOld = errors.New("this machine can't take part yet")

// Floor ends the peer of a new machine whose cluster has a peer that is too old for it. Only the log tells the versions, so that is
// known after the join. It is known before the machine's first inventory, without which the machine gets no pod and no volume.
type Floor struct {
	core    *peer.Driver
	refused chan error // holds the first refusal
}

// NewFloor returns the Floor of a core.
func NewFloor(core *peer.Driver) *Floor { return &Floor{core: core, refused: make(chan error, 1)} }

// Check fails if this machine must not report its first inventory. [Floor.Run] then returns the same error.
func (f *Floor) Check(ctx context.Context) error {
	var tooOld *api.Error
	err := f.core.Query(ctx, func(c *peer.Core) {
		self, _ := c.See(api.Key{Kind: "Machine", Name: c.Self().Name})
		if self.Object == nil || !self.Object.Status().Has("status.version") {
			tooOld = level.CheckFloor(c.Cluster(nil))
		}
	})
	if err != nil || tooOld == nil {
		return err
	}

	err = fmt.Errorf("%w: %s, and then start this peer again", ErrClusterTooOld, tooOld.Message)
	select {
	case f.refused <- err:
	default:
	}
	return err
}

// Run waits until the context ends, or [Floor.Check] refuses.
func (f *Floor) Run(ctx context.Context) error {
	select {
	case err := <-f.refused:
		return err
	case <-ctx.Done():
		return nil
	}
}
