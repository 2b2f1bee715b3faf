package sources

import (
	"context"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
)

// Read runs do on the core, between two turns of its loop. Its error has passed through rpc.Error.
type Read func(ctx context.Context, do func(*peer.Core) *api.Error) error

// View describes whose view an answer is, and which machines are silent in it.
func View(c *peer.Core) *apiv1.View { return ViewTo(c.View()) }

// ViewTo converts a view to the wire format.
func ViewTo(from peer.View) *apiv1.View {
	v := &apiv1.View{Machine: from.Machine, TimeMs: time.Now().UnixMilli(), Voters: uint32(from.Voters), Majority: uint32(from.Majority)}
	for _, m := range from.Silent {
		v.Unreachable = append(v.Unreachable, m.Machine)
		if v.SilentSinceMs == nil {
			v.SilentSinceMs = map[string]int64{}
		}
		v.SilentSinceMs[m.Machine] = m.Since.UnixMilli()
	}
	return v
}
