package snapshots

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/past"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer"
)

// ChangeSetAfter returns the last point that a volume's data on a machine belongs to, or "". from denotes the data.
func ChangeSetAfter(points []rollback.Point, machine string, key api.Key, from string) string {
	for _, p := range slices.Backward(points) {
		for _, s := range p.Snapshots {
			if s.Volume == key && s.Machine == machine && s.From == from {
				return p.Set
			}
		}
	}
	return ""
}

// Timed describes the snapshots in the histories of a machine. One that precedes several change sets is listed once for each.
func Timed(points []rollback.Point, machine string, list []volumes.Timed) (data []*apiv1.VolumeData) {
	for _, t := range list {
		var sets []string
		for _, tag := range t.Tags {
			if set := ChangeSetAfter(points, machine, t.Key, host.FromSnapshot+tag); set != "" {
				sets = append(sets, set)
			}
		}
		if len(sets) == 0 {
			sets = []string{""}
		}

		for i, set := range sets {
			d := &apiv1.VolumeData{
				Key: rpc.KeyTo(t.Key), Machine: machine, Name: t.Name, Role: string(past.Timed), Generation: t.Generation,
				TimeMs: t.Time.UnixMilli(), UntilMs: t.Until.UnixMilli(), Used: t.Used, Before: set,
			}
			if i == 0 {
				d.Own = t.Own
			}
			data = append(data, d)
		}
	}
	return data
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
