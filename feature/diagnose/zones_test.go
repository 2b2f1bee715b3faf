package diagnose

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

// tripsIn returns the round trips between machines whose names begin with the letter of their place.
func tripsIn(names ...string) (trips []*apiv1.RoundTrip) {
	for _, from := range names {
		for _, to := range names {
			trip := &apiv1.RoundTrip{From: from, To: to, Ms: 80}
			if from[0] == to[0] {
				trip.Ms = 1
			}
			trips = append(trips, trip)
		}
	}
	return trips
}

func TestDoctorSuggestsAZoneForEachPlace(t *testing.T) {
	machines := []located{{"a0", "", true}, {"a1", "", true}, {"b1", "", true}, {"b2", "office", true}, {"c1", "", false}, {"d1", "", false}}
	trips := tripsIn("a1", "b1", "b2", "c1", "d1") // a0 is silent
	for _, trip := range trips {
		if trip.From == "c1" && trip.To == "d1" {
			trip.Ms = 0 // a member's nonsense
		}
	}

	found := suggestZones(groupByPlace(machines, trips))
	want := "`peer machine label a1 zone=near-a1`, `peer machine label b1 zone=office`, `peer machine label c1 zone=near-c1`, " +
		"`peer machine label d1 zone=near-d1`"
	if len(found) != 1 || !strings.Contains(found[0].Sentence, "(a1; b1, b2; c1; d1)") ||
		!strings.HasSuffix(found[0].Remedy.Text, ": "+want+".") {
		t.Errorf("got %v", found)
	}
}

func TestDoctorSuggestsNoZonesWithoutNeed(t *testing.T) {
	for name, machines := range map[string][]located{
		"one place":    {{"a1", "", true}, {"a2", "", true}},
		"all labelled": {{"a1", "x", true}, {"b1", "y", true}},
	} {
		if found := suggestZones(groupByPlace(machines, tripsIn("a1", "a2", "b1"))); found != nil {
			t.Errorf("%s: got %v", name, found)
		}
	}
}
