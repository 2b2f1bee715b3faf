package gossip

import (
	"bytes"
	"encoding/binary"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/coordinate"

	"starling.dev/starling/crdt"
)

// RoundTrip is how long a packet takes from one machine to another, and back.
type RoundTrip struct {
	Time time.Duration
	// Estimated is true if the time follows from network coordinates. Otherwise this machine has measured it.
	Estimated bool
}

// RoundTrip returns the round trip between two machines, or false if there is no recent figure. It is measured if
// from is this machine.
func (m *Membership) RoundTrip(from, to crdt.MachineID) (RoundTrip, bool) {
	return m.trips.between(from.String(), to.String())
}

const (
	// keptSamples is the number of measurements of which the median counts.
	keptSamples = 5
	// maxCoordinate limits each component of another machine's coordinate, in seconds. serf accepts any finite number,
	// so one broken answer would throw this machine's coordinate far out.
	maxCoordinate = 10
	// coordinateFormat is the first byte of the payload of an answer to a probe. A packedCoordinate follows.
	coordinateFormat = 1
)

// packedCoordinate is a coordinate on the wire, in big-endian order.
type packedCoordinate struct {
	Vec                       [8]float32
	Error, Adjustment, Height float32
}

// roundTrips learns round trips from memberlist's probes. Each answer carries its sender's Vivaldi coordinate.
type roundTrips struct {
	self  string
	probe time.Duration // between two probes
	now   func() time.Time
	own   *coordinate.Client
	// isManager reports whether a machine's coordinate may move this one's.
	isManager func(name string) bool
	// changed is called without mu when a machine changes its class.
	changed func()

	mu      sync.Mutex
	updates int                   // of own
	others  map[string]*neighbour // by memberlist's name, until the machine falls silent
}

// neighbour holds the results of probing one machine.
type neighbour struct {
	samples    []time.Duration        // oldest first; never empty
	heard      time.Time              // time of the last sample
	coordinate *coordinate.Coordinate // nil if the machine sent no valid one, as older releases do
	manager    bool                   // at the last sample
	address    netip.Addr             // that the machine announced at the last sample
	distance   distance               // from the samples at that address
}

func newRoundTrips(self crdt.MachineID, probe time.Duration, now func() time.Time) (*roundTrips, error) {
	cfg := coordinate.DefaultConfig()
	cfg.Dimensionality = uint(len(packedCoordinate{}.Vec))

	own, err := coordinate.NewClient(cfg)
	return &roundTrips{
		self: self.String(), probe: probe, now: now, own: own, others: map[string]*neighbour{},
		isManager: func(string) bool { return true }, changed: func() {},
	}, err
}

// follow sets the optional functions of a configuration.
func (r *roundTrips) follow(cfg MembershipConfig) {
	if cfg.OnDistance != nil {
		r.changed = cfg.OnDistance
	}
	if cfg.Manager != nil {
		r.isManager = func(name string) bool {
			id, err := parseMachineID(name)
			return err == nil && cfg.Manager(id)
		}
	}
}

// AckPayload implements memberlist.PingDelegate.
func (r *roundTrips) AckPayload() []byte {
	c := r.own.GetCoordinate()
	packed := packedCoordinate{Error: float32(c.Error), Adjustment: float32(c.Adjustment), Height: float32(c.Height)}
	for i, component := range c.Vec {
		packed.Vec[i] = float32(component)
	}

	payload, _ := binary.Append([]byte{coordinateFormat}, binary.BigEndian, packed) // it fails only for types without a fixed size
	return payload
}

// parseCoordinate returns the coordinate in a payload, or nil if there is no plausible one.
func parseCoordinate(payload []byte) *coordinate.Coordinate {
	body, known := bytes.CutPrefix(payload, []byte{coordinateFormat})
	var packed packedCoordinate
	if _, err := binary.Decode(body, binary.BigEndian, &packed); !known || err != nil {
		return nil
	}

	c := &coordinate.Coordinate{Error: float64(packed.Error), Adjustment: float64(packed.Adjustment), Height: float64(packed.Height)}
	for _, component := range packed.Vec {
		c.Vec = append(c.Vec, float64(component))
	}

	components := append([]float64{c.Error, c.Adjustment, c.Height}, c.Vec...)
	tooFar := slices.ContainsFunc(components, func(x float64) bool { return math.Abs(x) > maxCoordinate })
	if !c.IsValid() || tooFar || c.Error < 0 || c.Height < 0 {
		return nil
	}
	return c
}

// NotifyPingComplete implements memberlist.PingDelegate.
func (r *roundTrips) NotifyPingComplete(other *memberlist.Node, rtt time.Duration, payload []byte) {
	if rtt < 0 { // the answer arrived before the sender had read its clock
		return
	}
	n := &neighbour{heard: r.now(), coordinate: parseCoordinate(payload), manager: r.isManager(other.Name), address: addressOf(other)}

	before := r.classOf(other.Name)
	r.record(other.Name, n, rtt)
	if r.classOf(other.Name) != before {
		r.changed()
	}
}

// record replaces a neighbour with n, which gets the earlier samples and a new one.
func (r *roundTrips) record(name string, n *neighbour, rtt time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()

	var estimate time.Duration
	if n.manager && n.coordinate != nil && !r.isOutlier(name, n.coordinate, rtt) {
		estimate = r.estimate(n.coordinate)
		_, _ = r.own.Update(name, n.coordinate, rtt) // it refuses only a time far beyond a probe's timeout
		r.updates++
	}

	if old := r.recent(name); old != nil {
		n.samples = old.samples[max(len(old.samples)-keptSamples+1, 0):]
	}
	if old := r.others[name]; old != nil {
		n.distance = old.distance
		if old.address != n.address {
			n.distance.restart()
		}
	}
	n.samples = append(n.samples, rtt)
	n.distance.add(rtt, estimate)
	r.others[name] = n
}

func (r *roundTrips) forget(name string) {
	r.own.ForgetNode(name)

	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.others, name)
}

// recent returns a neighbour, or nil if it has missed several rounds of probes. The caller holds mu.
func (r *roundTrips) recent(name string) *neighbour {
	n := r.others[name]
	limit := time.Duration(30+3*len(r.others)) * r.probe
	if n == nil || r.now().Sub(n.heard) > limit {
		return nil
	}
	return n
}

func (r *roundTrips) between(from, to string) (RoundTrip, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if n := r.recent(to); n != nil && from == r.self {
		return RoundTrip{Time: slices.Sorted(slices.Values(n.samples))[(len(n.samples)-1)/2]}, true
	}

	a, b := r.coordinateOf(from), r.coordinateOf(to)
	if a == nil || b == nil || from == to {
		return RoundTrip{}, false
	}
	return RoundTrip{Time: a.DistanceTo(b), Estimated: true}, true
}

// coordinateOf returns a machine's coordinate, or nil. The caller holds mu.
func (r *roundTrips) coordinateOf(name string) *coordinate.Coordinate {
	if name == r.self {
		return r.own.GetCoordinate()
	}
	if n := r.recent(name); n != nil {
		return n.coordinate
	}
	return nil
}
