package sched

import (
	"cmp"
	"maps"
	"slices"
)

// LabelZone is the label of machines that fail together.
const LabelZone = "zone"

// MinZones is the fewest zones in which a majority can outlive each of them.
const MinZones = 3

// CriticalZone returns a zone without which the voters have no majority, if there is one. seats counts the voters by zone.
func CriticalZone(seats map[string]int) (zone string, found bool) {
	all := 0
	for _, n := range seats {
		all += n
	}
	for _, zone := range slices.Sorted(maps.Keys(seats)) {
		if seats[zone] > 0 && 2*seats[zone] >= all {
			return zone, true
		}
	}
	return "", false
}

// ZoneSeats returns the number of voters that each zone should have: as many as possible up to a limit, without a critical zone.
// machines counts the machines that could vote by zone, and seats those that do. Machines without a zone count as the zone "".
//
// The result is nil unless MinZones zones have a name, so that a few labels for other purposes don't decide who votes.
func ZoneSeats(machines, seats map[string]int, limit int) map[string]int {
	named := len(machines)
	if _, unlabelled := machines[""]; unlabelled {
		named--
	}
	if named < MinZones {
		return nil
	}

	// The zones take seats in turns. Those that have more already go first, so that few seats change hands.
	zones := slices.SortedFunc(maps.Keys(machines), func(a, b string) int {
		return cmp.Or(cmp.Compare(seats[b], seats[a]), cmp.Compare(a, b))
	})
	var best map[string]int
	given, left := map[string]int{}, limit
	for round := range limit {
		for _, zone := range zones {
			if machines[zone] <= round || left == 0 {
				continue
			}
			given[zone]++
			left--
			if _, critical := CriticalZone(given); !critical {
				best = maps.Clone(given)
			}
		}
	}
	return best
}
