package destruction

import (
	"fmt"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// OfRemoval returns a line for each volume whose data the cluster would lose with a machine. It has lost that of a silent one already.
func OfRemoval(c *peer.Core, machine string) (list []string) {
	cluster := c.Cluster(nil)
	if !cluster.Member(machine).Alive {
		return nil
	}

	for _, o := range cluster.Objects(volume.Key("", "").Kind) {
		if !o.Deleted && volume.Of(o).Home() == machine && !volume.IsEmpty(o) {
			list = append(list, fmt.Sprintf("%s will be cut off from its data on %s; `peer machine drain %[2]s` moves that first", o.Key, machine))
		}
	}
	return list
}
