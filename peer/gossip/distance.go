package gossip

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/coordinate"

	"starling.dev/starling/crdt"
)

// IsFar reports whether a member is in another place than this machine. It is false while the distance is unknown.
func IsFar(m *Membership, id crdt.MachineID) bool { return m.trips.classOf(id.String()) == far }

// IsNear reports whether a member is this machine, or in the same place. It is false while the distance is unknown.
func IsNear(m *Membership, id crdt.MachineID) bool { return m.trips.classOf(id.String()) == near }

const (
	// A machine is far if its shortest round trip takes at least farFrom. It then stays far down to nearBelow.
	nearBelow, farFrom = 15 * time.Millisecond, 20 * time.Millisecond
	// windowSamples is the number of recent measurements that count.
	windowSamples = 60
	// nearSamples is the number of short measurements that make a far machine near. A member can forge an early answer.
	nearSamples = 3
	// farSamples is the number of measurements that make a machine far without the help of an estimate.
	farSamples = 5
	// An estimate counts after settledAfter updates of this machine's coordinate, if the relative errors of both
	// coordinates are below settledError.
	settledAfter, settledError = 120, 0.25
)

// class is the distance of a machine.
type class int

const (
	unknown class = iota
	near
	far
)

// distance derives a machine's class from its round trips. A busy processor makes them longer, but never shorter, so only
// the shortest ones count.
type distance struct {
	class  class
	window []time.Duration // the last windowSamples samples, oldest first
}

// add takes a measurement into account. estimate is zero if there is no reliable one.
func (d *distance) add(rtt, estimate time.Duration) {
	d.window = append(d.window[max(len(d.window)-windowSamples+1, 0):], rtt)
	sorted := slices.Sorted(slices.Values(d.window))

	// The length of a path shows as a floor that many samples come close to. Delays by load are scattered.
	floor := sorted[0]
	confirms := func(other time.Duration) bool { return (other - floor).Abs() <= floor/8 }

	switch {
	case d.class == far:
		if len(sorted) >= nearSamples && sorted[nearSamples-1] < nearBelow {
			d.class = near
		}
	case floor < farFrom:
		d.class = near
	case d.class == near:
		// During a long load, a few samples are close to each other by chance. So most of them must be.
		if confirms(sorted[len(sorted)/2]) {
			d.class = far
		}
	case (len(sorted) >= farSamples && confirms(sorted[2])) || confirms(estimate):
		d.class = far
	}
}

// restart drops the samples. A far machine stays far, or it could skip nearSamples by claiming a new address.
func (d *distance) restart() {
	d.window = nil
	if d.class == near {
		d.class = unknown
	}
}

// addressOf returns the address that a machine announces, or zero. The node's own Addr is a stand-in that never changes.
func addressOf(node *memberlist.Node) netip.Addr {
	m, err := parseMember(node.Name, node.Meta)
	if err != nil {
		return netip.Addr{}
	}
	return m.Addr.Addr()
}

func (r *roundTrips) classOf(name string) class {
	if name == r.self {
		return near
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.others[name]; n != nil {
		return n.distance.class
	}
	return unknown
}

// estimate returns the round trip to a coordinate, or zero unless it and this machine's have settled. The caller holds mu.
func (r *roundTrips) estimate(theirs *coordinate.Coordinate) time.Duration {
	own := r.own.GetCoordinate()
	if r.updates < settledAfter || max(own.Error, theirs.Error) > settledError {
		return 0
	}
	return own.DistanceTo(theirs)
}

// isOutlier reports whether a machine's coordinate misses its round trip by more than the size of the cluster. If those of
// most other managers do so too, it is this machine's coordinate that has to move. The caller holds mu.
func (r *roundTrips) isOutlier(name string, theirs *coordinate.Coordinate, rtt time.Duration) bool {
	own := r.own.GetCoordinate()
	miss := (own.DistanceTo(theirs) - rtt).Abs()
	size := max(rtt, farFrom)
	if miss <= size {
		return false
	}

	var misses []time.Duration
	for other, n := range r.others {
		if other != name && n.manager && n.coordinate != nil {
			measured := slices.Min(n.samples)
			size = max(size, measured)
			misses = append(misses, (own.DistanceTo(n.coordinate) - measured).Abs())
		}
	}
	if len(misses) == 0 {
		return r.others[name] == nil // by its next probe, the other managers have been heard, if there are any
	}
	slices.Sort(misses)
	return miss > size+2*misses[(len(misses)-1)/2]
}
