package mesh

import (
	"context"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
)

// HasWithdrawn reports whether a machine, which may be this one, has said that it is silent because it can't write.
func (g *Mesh) HasWithdrawn(ctx context.Context, machine string) bool {
	var id crdt.MachineID
	err := g.cfg.Core.Query(ctx, func(c *peer.Core) { id, _ = c.IDOf(machine) })
	return err == nil && g.Transport.Withdrawn(id) != ""
}
