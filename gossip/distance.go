package gossip

import (
	"slices"
	"time"

	"github.com/hashicorp/serf/coordinate"

	"starling.dev/starling/crdt"
)

// IsFar reports whether a member is in another place than this machine. It is false while the distance is unknown.
func IsFar(m *Membership, id crdt.MachineID) bool { return m.trips.isFar(id.String()) }

const (
	// One round trip below nearBelow makes a machine near. It is far if its shortest one takes at least farFrom. In
	// between, it keeps its class.
	nearBelow, farFrom = 15 * time.Millisecond, 20 * time.Millisecond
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
// the shortest ones count, and a near machine stays near.
type distance struct {
	class    class
	count    int             // of all samples
	shortest []time.Duration // the three shortest samples, sorted
}

// add takes a measurement into account. estimate is zero if there is no reliable one.
func (d *distance) add(rtt, estimate time.Duration) {
	d.count++
	d.shortest = append(d.shortest, rtt)
	slices.Sort(d.shortest)
	d.shortest = d.shortest[:min(len(d.shortest), 3)]

	// The length of a path shows as a floor that many samples come close to. Delays by load are scattered.
	floor := d.shortest[0]
	confirms := func(other time.Duration) bool { return (other - floor).Abs() <= floor/8 }
	confirmed := (d.count >= farSamples && confirms(d.shortest[2])) || confirms(estimate)

	switch {
	case floor < nearBelow:
		d.class = near
	case floor >= farFrom && confirmed:
		d.class = far
	}
}

func (r *roundTrips) isFar(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.others[name]
	return n != nil && n.distance.class == far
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
