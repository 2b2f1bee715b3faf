package daemon

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/server"
)

var _ server.Latencies = serverNetwork{}

// RoundTrip implements server.Latencies.
func (n serverNetwork) RoundTrip(from, to crdt.MachineID) (rtt time.Duration, estimated, known bool) {
	trip, known := n.d.mesh.membership.RoundTrip(from, to)
	return trip.Time, trip.Estimated, known
}

// IsFar reports whether a member is in another place than this machine.
func (n serverNetwork) IsFar(id crdt.MachineID) bool { return gossip.IsFar(n.d.mesh.membership, id) }

func (n serverNetwork) isNear(id crdt.MachineID) bool { return gossip.IsNear(n.d.mesh.membership, id) }
