package sources

import (
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
)

// AddSync sets the state of the disks of synchronous volumes from the log. A disk itself can't tell whether it was dropped.
func AddSync(c *peer.Core, list []*apiv1.VolumeData) {
	for _, d := range list {
		d.Sync, d.SyncPercent = "", 0
		role := record.Role(d.GetRole())
		if role != record.Home && role != record.Replica {
			continue
		}
		seen, exists := c.See(rpc.KeyOf(d.GetKey()))
		if !exists || !volume.Is(seen.Object.Key) {
			continue
		}

		d.Sync, d.SyncPercent = volume.SyncOf(c.Cluster(nil), seen.Object, &seen.Eval)
		if role == record.Replica && d.Sync != volume.SyncUnknown && d.GetMachine() != volume.Partner(volume.Of(seen.Object)) {
			d.Sync, d.SyncPercent = "behind", 0
		}
	}
}
