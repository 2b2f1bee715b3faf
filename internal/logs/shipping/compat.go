package shipping

import (
	"context"
	"fmt"

	"starling.dev/starling/internal/logs"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/peer"
)

// Permit returns an error while a manager would let people without privileges name a receiver. A member can't write the config,
// and may lie about its release.
func (s Cluster) Permit(ctx context.Context) error {
	var old string
	err := s.Core.Query(ctx, func(c *peer.Core) { old = features.ManagerBehind(c.Cluster(nil), features.Operations) })
	if old != "" {
		cause := fmt.Sprintf("%s runs an older release, which does not protect config/%s", old, logs.Shipping)
		return Blocked{Cause: cause}
	}
	return err
}
