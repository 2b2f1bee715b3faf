package gossip

import (
	"encoding/binary"
	"math"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"starling.dev/starling/crdt"
)

func tripsOf(t testing.TB, id byte, now *time.Time) *roundTrips {
	r, err := newRoundTrips(crdt.MachineID{id}, time.Second, func() time.Time { return *now })
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *roundTrips) hear(other *roundTrips, rtt time.Duration) {
	r.NotifyPingComplete(&memberlist.Node{Name: other.self}, rtt, other.AckPayload())
}

func TestRoundTripsBetweenOthersAreEstimated(t *testing.T) {
	var now time.Time
	all := []*roundTrips{tripsOf(t, 1, &now), tripsOf(t, 2, &now), tripsOf(t, 3, &now)}
	ms := [3][3]time.Duration{{0, 20, 100}, {20, 0, 90}, {100, 90, 0}}
	for range 300 {
		for i, from := range all {
			for j, to := range all {
				if i != j {
					from.hear(to, ms[i][j]*time.Millisecond)
				}
			}
		}
	}

	a, b, c := all[0], all[1], all[2]
	if got, _ := a.between(a.self, c.self); got != (RoundTrip{Time: 100 * time.Millisecond}) {
		t.Errorf("its own round trip is %+v", got)
	}
	if got, _ := a.between(b.self, c.self); !got.Estimated || (got.Time-90*time.Millisecond).Abs() > 9*time.Millisecond {
		t.Errorf("a round trip of 90 ms between the others is %+v", got)
	}
}

func TestOldRoundTripsAndOutliersDoNotCount(t *testing.T) {
	var now time.Time
	a, b := tripsOf(t, 1, &now), tripsOf(t, 2, &now)
	for _, ms := range []time.Duration{300, 300, 300, 300, 2, 2, 400, 2} {
		a.hear(b, ms*time.Millisecond)
	}
	if got, _ := a.between(a.self, b.self); got.Time != 2*time.Millisecond {
		t.Errorf("the round trip is %v", got.Time)
	}

	now = now.Add(time.Minute)
	if got, ok := a.between(a.self, b.self); ok {
		t.Errorf("a minute without an answer later, the round trip is %v", got.Time)
	}

	a.hear(b, time.Millisecond)
	a.forget(b.self)
	if got, ok := a.between(a.self, b.self); ok {
		t.Errorf("the round trip to a silent machine is %v", got.Time)
	}
}

// Whatever a machine answers, its round trip is measured, and this machine's coordinate stays usable.
func FuzzCoordinate(f *testing.F) {
	f.Add([]byte(nil)) // an older release
	for _, x := range []float32{0.01, -1, 1e30, float32(math.NaN())} {
		payload, err := binary.Append([]byte{coordinateFormat}, binary.BigEndian, packedCoordinate{Vec: [8]float32{x}, Height: x})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(payload)
		f.Add(payload[:9])
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		r := tripsOf(t, 1, new(time.Time))
		r.NotifyPingComplete(&memberlist.Node{Name: "other"}, time.Millisecond, payload)
		if got, _ := r.between(r.self, "other"); got != (RoundTrip{Time: time.Millisecond}) {
			t.Errorf("the round trip is %+v", got)
		}
		if own := r.own.GetCoordinate(); !own.IsValid() || math.Abs(own.Vec[0]) > 2*maxCoordinate {
			t.Errorf("the coordinate is %+v", own)
		}
	})
}
