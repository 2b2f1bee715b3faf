package machine

import (
	"context"
	"errors"
	"fmt"

	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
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
	tooOld, err := f.judge(ctx)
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

// judgeFor bounds the wait of a new machine for the versions of the others, who may all have gone. It is less than the timeout of the step.
const judgeFor = 8 * time.Second

// judge returns why a new machine's cluster is too old, or nil. Its log and its gossip may be incomplete at first, so it waits until
// it knows a peer that is too old, or one that is not.
func (f *Floor) judge(ctx context.Context) (tooOld *api.Error, err error) {
	deadline := time.Now().Add(judgeFor)
	for {
		isJudged := true
		err := f.core.Query(ctx, func(c *peer.Core) {
			self, _ := c.See(api.Key{Kind: "Machine", Name: c.Self().Name})
			if self.Object == nil || !self.Object.Status().Has("status.version") {
				tooOld = level.CheckFloor(c.Cluster(nil))
				isJudged = tooOld != nil || len(c.Members()) == 1 || level.ReachesFloor(c.Cluster(nil))
			}
		})
		if err != nil || isJudged || time.Now().After(deadline) {
			return tooOld, err
		}
		if !syncs.After(ctx, 10*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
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
