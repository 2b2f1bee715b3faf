package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// ZoneAdvisor suggests zone labels.
type ZoneAdvisor struct {
	Read sources.Read
	// IsFar reports whether a machine is in another place than this one. Without it, there are no suggestions.
	IsFar      func(crdt.MachineID) bool
	RoundTrips func(context.Context, *apiv1.RoundTripsRequest) (*apiv1.RoundTripsResponse, error)
}

// placesApart is the shortest round trip between two places, in milliseconds.
const placesApart = 20

// located is a machine whose place is to be found.
type located struct {
	name, zone string
	manager    bool
}

// Findings suggests zone labels if some machines are far from this one, and some lack the label. Only then does it ask
// the others for their round trips.
func (a ZoneAdvisor) Findings(ctx context.Context) ([]finding.Finding, error) {
	if a.IsFar == nil {
		return nil, nil
	}

	var machines []located
	someFar := false
	err := a.Read(ctx, func(c *peer.Core) *api.Error {
		for _, m := range c.Members() {
			if o, exists := c.Cluster(nil).Object(api.Key{Kind: "Machine", Name: m.Name}); exists {
				machines = append(machines, located{name: m.Name, zone: selector.ZoneOf(o), manager: c.Trust().IsManager(m.ID)})
				someFar = someFar || a.IsFar(m.ID)
			}
		}
		return nil
	})
	if err != nil || !someFar || !slices.ContainsFunc(machines, func(m located) bool { return m.zone == "" }) {
		return nil, err
	}

	trips, err := a.RoundTrips(ctx, &apiv1.RoundTripsRequest{})
	if err != nil {
		return nil, err
	}
	return suggestZones(groupByPlace(machines, trips.GetTrips())), nil
}

// groupByPlace puts each machine into the first place whose first machine is near it. It leaves out a machine without a
// figure for some place, such as a silent one. A member's figures count only for the member itself.
func groupByPlace(machines []located, trips []*apiv1.RoundTrip) (places [][]located) {
	ms := map[[2]string]float64{}
	for _, trip := range trips {
		ms[[2]string{trip.GetFrom(), trip.GetTo()}] = trip.GetMs()
	}
	between := func(m, first located) (float64, bool) {
		own, known := ms[[2]string{m.name, first.name}]
		theirs, reported := ms[[2]string{first.name, m.name}]
		if reported && first.manager && (!known || theirs < own) {
			return theirs, true
		}
		return own, known
	}

	var managers, members []located
	for _, m := range slices.SortedFunc(slices.Values(machines), func(a, b located) int { return cmp.Compare(a.name, b.name) }) {
		if !slices.ContainsFunc(trips, func(trip *apiv1.RoundTrip) bool { return trip.GetFrom() == m.name }) {
			continue
		}
		if m.manager {
			managers = append(managers, m)
		} else {
			members = append(members, m)
		}
	}

	for _, m := range append(managers, members...) {
		allKnown := true
		i := slices.IndexFunc(places, func(place []located) bool {
			trip, known := between(m, place[0])
			allKnown = allKnown && known
			return known && trip < placesApart
		})
		if i >= 0 {
			places[i] = append(places[i], m)
		} else if allKnown {
			places = append(places, []located{m})
		}
	}
	return places
}

// suggestZones returns the commands that label the machines without a zone. A place keeps a zone that one of its machines has.
func suggestZones(places [][]located) []finding.Finding {
	var groups, commands []string
	for _, place := range places {
		zone := "near-" + place[0].name
		if i := slices.IndexFunc(place, func(m located) bool { return m.zone != "" }); i >= 0 {
			zone = place[i].zone
		}

		var names []string
		for _, m := range place {
			names = append(names, m.name)
			if m.zone == "" {
				commands = append(commands, fmt.Sprintf("`peer machine label %s zone=%s`", m.name, zone))
			}
		}
		groups = append(groups, strings.Join(names, ", "))
	}
	if len(places) < 2 || len(commands) == 0 {
		return nil
	}

	return []finding.Finding{{
		Details: finding.Details{Check: "zones", Advice: true}, Severity: finding.Notice,
		Sentence: fmt.Sprintf("the machines are in %d places that are far apart (%s), and not all have the label zone",
			len(places), strings.Join(groups, "; ")),
		Remedy: finding.Advise("Label them, so that voters and new copies of volumes spread over the places: %s.", strings.Join(commands, ", ")),
	}}
}
