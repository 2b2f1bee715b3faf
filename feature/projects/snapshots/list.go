package snapshots

import (
	"context"
	"slices"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/peer"
)

// ChangeSetAfter returns the point that data on this machine belongs to, or "".
func ChangeSetAfter(points []rollback.Point, machine string, i volumes.Item) string {
	for _, p := range slices.Backward(points) {
		for _, s := range p.Snapshots {
			if s.Volume == i.Key && s.Machine == machine && s.From == i.Source {
				return p.Set
			}
		}
	}
	return ""
}

// AddToHistory names the snapshots of the entries' change sets, as far as the caller may read their volumes.
func AddToHistory(ctx context.Context, c *peer.Core, entries []*apiv1.HistoryEntry) {
	bySet := map[string][]*apiv1.Key{}
	for _, p := range rollback.Points(c) {
		for _, s := range p.Snapshots {
			if auth.CallerOf(ctx).Has(auth.NeedFor(auth.Read, s.Volume)) {
				bySet[p.Set] = append(bySet[p.Set], rpc.KeyTo(s.Volume))
			}
		}
	}
	for _, e := range entries {
		e.Snapshots = bySet[e.GetChangeSet()]
	}
}
