package voters

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/sched"
)

// This file spreads the voters over zones. Seats go only to zones below their share. If a zone still holds half of
// the seats, its voters resign one by one. No voter can take the seat of another.

// SetZones tells the voters the zones of the managers that have one.
func SetZones(v *Voting, zones map[crdt.MachineID]string) {
	if !maps.Equal(v.zones, zones) {
		v.zones = zones
		v.Touch()
	}
}

// CriticalZone returns a zone without which the voters have no majority, and the number of its voters. That is 0 if there is no
// such zone, or if no manager has a zone. The zone "" stands for the machines without one.
func CriticalZone(v *Voting) (zone string, seats int) {
	s := seatingOf(v)
	zone, found := sched.CriticalZone(s.seats)
	if !found || len(v.zones) == 0 {
		return "", 0
	}
	return zone, s.seats[zone]
}

// seating compares the voters with the shares of their zones, as this machine sees them.
type seating struct {
	v *Voting
	// seats counts the voters by zone, and shares says how many it should be. shares is nil if the zones don't matter.
	seats, shares map[string]int
	// waiting holds the live managers without a seat, in the order of their admission.
	waiting []crdt.MachineID
}

func seatingOf(v *Voting) seating {
	s := seating{v: v, seats: map[string]int{}}
	for _, seat := range v.set.Seats {
		s.seats[v.zones[seat.Machine]]++
	}

	machines := maps.Clone(s.seats)
	for _, m := range v.trust.Known.Managers() {
		if !v.Lists(m.ID) && v.core.Alive(m.ID) {
			s.waiting = append(s.waiting, m.ID)
			machines[v.zones[m.ID]]++
		}
	}
	s.shares = sched.ZoneSeats(machines, s.seats, identity.MaxVoters)
	return s
}

// wants reports whether the zone of a machine should get another seat.
func (s seating) wants(m crdt.MachineID) bool {
	zone := s.v.zones[m]
	return s.shares == nil || s.seats[zone] < s.shares[zone]
}

// candidates returns the machines that may get the next seat, best first.
func (s seating) candidates() []crdt.MachineID {
	if len(s.v.set.Seats) >= identity.MaxVoters {
		return nil
	}
	list := slices.DeleteFunc(slices.Clone(s.waiting), func(m crdt.MachineID) bool { return !s.wants(m) })
	if s.shares != nil {
		slices.SortStableFunc(list, func(a, b crdt.MachineID) int {
			return cmp.Compare(s.seats[s.v.zones[a]], s.seats[s.v.zones[b]])
		})
	}
	return list
}

// resignation returns the set without this machine, if it is the last admitted voter of a critical zone. The others must all be able
// to vote, since fewer voters bear fewer failures. An empty set means that this is not certain yet.
func (s seating) resignation() (next proposal, due bool) {
	v := s.v
	zone, critical := sched.CriticalZone(s.seats)
	if s.shares == nil || !critical || s.lastVoter(zone) != v.self || v.key == nil {
		return proposal{}, false
	}

	voters := v.set.Machines()
	if slices.ContainsFunc(voters, func(m crdt.MachineID) bool { return !v.core.Alive(m) }) {
		return proposal{}, false // its return is an event
	}
	young := v.clock.Now.Before(v.since.Add(2 * offerEvery)) // a voter that can't vote in a new set says so only after offerEvery
	if able, _ := v.Quorum(); young || able < len(voters) {
		return proposal{}, true
	}
	return v.withoutSelf(), true
}

// lastVoter returns the voter of a zone that was admitted last.
func (s seating) lastVoter(zone string) (last crdt.MachineID) {
	for _, m := range s.v.trust.Known.Managers() {
		if s.v.Lists(m.ID) && s.v.zones[m.ID] == zone {
			last = m.ID
		}
	}
	return last
}
