package gossip

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestClassesOfDistance(t *testing.T) {
	steady := slices.Repeat([]time.Duration{80}, windowSamples)
	var busy []time.Duration
	for i := range 10 * windowSamples {
		busy = append(busy, time.Duration(25+i*7%40))
	}

	for name, c := range map[string]struct {
		ms   []time.Duration
		want class
	}{
		"a long path":                {[]time.Duration{81, 80, 140, 83, 95}, far},
		"too few samples":            {[]time.Duration{80, 80, 80, 80}, unknown},
		"a LAN that becomes busy":    {[]time.Duration{1, 90, 90, 90, 90, 90, 90, 90, 90, 90}, near},
		"a LAN that stays busy":      {append([]time.Duration{1}, busy...), near},
		"a LAN that is busy at once": {[]time.Duration{45, 120, 24, 300, 70, 33, 210}, unknown},
		"between the thresholds":     {[]time.Duration{18, 18, 18, 18, 18}, near},
		"far, and then in between":   {[]time.Duration{21, 21, 21, 21, 21, 18, 16, 17}, far},
		"two early answers":          {[]time.Duration{80, 80, 80, 80, 80, 2, 80, 2}, far},
		"rare early answers":         {slices.Repeat(append(slices.Clone(steady), 2), 5), far},
		"a shorter path appears":     {[]time.Duration{80, 80, 80, 80, 80, 2, 80, 2, 2, 80}, near},
		"a longer path appears":      {append([]time.Duration{1}, steady...), far},
	} {
		var now time.Time
		a, b := tripsOf(t, 1, &now), tripsOf(t, 2, &now)
		told := unknown
		a.changed = func() { told = a.classOf(b.self) }
		for _, ms := range c.ms {
			a.hear(b, ms*time.Millisecond)
		}
		if got := a.classOf(b.self); got != c.want || told != c.want {
			t.Errorf("%s: the class is %v, and %v was reported last; want %v", name, got, told, c.want)
		}
	}
}

func TestThisMachineIsNear(t *testing.T) {
	r := tripsOf(t, 1, new(time.Time))
	if got := r.classOf(r.self); got != near {
		t.Errorf("its class is %v", got)
	}
}

func TestAMachineAtAnotherAddressIsMeasuredAgain(t *testing.T) {
	r, laptop := tripsOf(t, 1, new(time.Time)), Self{ID: keyID(2), Name: "laptop", StreamPort: 7947}
	for _, step := range []struct {
		address string
		samples int
		ms      time.Duration
		want    class
	}{
		{"192.0.2.1:7946", 1, 1, near},
		{"192.0.2.2:7946", farSamples, 80, far},
		{"192.0.2.3:7946", 1, 1, far},
		{"192.0.2.3:7946", nearSamples - 1, 1, near},
	} {
		node := &memberlist.Node{Name: laptop.ID.String(), Meta: laptop.meta(netip.MustParseAddrPort(step.address), Sighting{}, PublicAddrs{})}
		for range step.samples {
			r.NotifyPingComplete(node, step.ms*time.Millisecond, nil)
		}
		if got := r.classOf(node.Name); got != step.want {
			t.Errorf("after %+v, the class is %v", step, got)
		}
	}
}

// twoPlaces returns two pairs of machines, 80 ms apart, after many rounds of probes. Each round begins with disturb.
func twoPlaces(t *testing.T, disturb func(*roundTrips)) (all []*roundTrips) {
	now := new(time.Time)
	for id := range byte(4) {
		all = append(all, tripsOf(t, id+1, now))
	}
	for range 200 {
		for i, from := range all {
			disturb(from)
			for _, j := range rand.Perm(len(all)) {
				if i/2 != j/2 {
					from.hear(all[j], 80*time.Millisecond)
				} else if i != j {
					from.hear(all[j], time.Millisecond)
				}
			}
		}
	}
	return all
}

func TestAnEstimateSavesSamplesButAMeasurementWins(t *testing.T) {
	all := twoPlaces(t, func(*roundTrips) {})
	a, b, c := all[0], all[1], all[2]
	for _, step := range []struct {
		to  *roundTrips
		ms  time.Duration
		far bool
	}{{c, 80, true}, {c, 2, false}, {b, 80, false}} {
		a.forget(step.to.self)
		a.hear(step.to, step.ms*time.Millisecond)
		if got := a.classOf(step.to.self) == far; got != step.far {
			t.Errorf("after one sample of %d ms, far is %v for machine %s", step.ms, got, step.to.self)
		}
	}
}

func TestNonsenseOfOneMachineSpoilsNoEstimate(t *testing.T) {
	for name, c := range map[string]struct {
		manager bool
		seconds float32
	}{"a manager, far out": {true, 9}, "a manager": {true, 0.5}, "a member": {false, 0.05}} {
		all := twoPlaces(t, func(r *roundTrips) {
			r.isManager = func(name string) bool { return c.manager || name != "broken" }
			claim := packedCoordinate{Error: 0.001}
			claim.Vec[rand.IntN(len(claim.Vec))] = c.seconds
			payload, _ := binary.Append([]byte{coordinateFormat}, binary.BigEndian, claim)
			r.NotifyPingComplete(&memberlist.Node{Name: "broken"}, time.Millisecond, payload)
		})

		across, _ := all[0].between(all[1].self, all[2].self)
		within, _ := all[0].between(all[2].self, all[3].self)
		if (across.Time-80*time.Millisecond).Abs() > 8*time.Millisecond || within.Time > 8*time.Millisecond {
			t.Errorf("%s: 80 ms are estimated as %s, and 1 ms as %s", name, across.Time, within.Time)
		}
	}
}
