package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// copiesInOneZone is the code of the finding that one zone has all data of a volume.
const copiesInOneZone = "CopiesInOneZone"

// zoneOf returns the zone of a machine, or "".
func zoneOf(c lifecycle.Cluster, name string) string {
	m, ok := c.Follow(api.Key{Kind: "Machine", Name: name})
	if !ok {
		return ""
	}
	return selector.ZoneOf(m)
}

// zoning chooses machines for a group's copies by their zones. A machine without a zone may be anywhere, so it is never preferred.
type zoning struct{ *group }

// fitApart returns a machine for a copy in a zone that none of the holders is in, or "". It takes members only if they are allowed.
func (z zoning) fitApart(holders []string, members bool) string {
	var taken []string
	for _, name := range holders {
		taken = append(taken, zoneOf(z.c, name))
	}

	avoid, open := z.full(fullForCopy), false
	for _, m := range z.c.Objects("Machine") {
		zone := selector.ZoneOf(m)
		if zone == "" || slices.Contains(taken, zone) || (z.c.Member(m.Key.Name).Untrusted && !members) {
			avoid = append(avoid, m.Key.Name)
		} else {
			open = true
		}
	}
	if !open {
		return ""
	}

	z.c.Follow(api.Key{Kind: "Pod"}) // room may become free
	choice, _ := z.essential().fit(Wish{Avoid: avoid})
	return choice
}

// fitCopy returns a machine for a further copy, in a further zone if possible, or else the reason why there is none.
func (z zoning) fitCopy(holders []string) (choice, why string) {
	if zoneOf(z.c, z.self.Home()) != "" {
		choice = z.fitApart(holders, true)
	}
	if choice != "" {
		return choice, ""
	}
	return z.essential().fit(Wish{Avoid: holders})
}

// farFirst puts a machine outside the home's zone at the head of the spares, and adds one if necessary. The copies are taken from the
// head, so the last of them makes way. It keeps its data until the next round has succeeded.
//
// At rest the list is unchanged, so peers of earlier releases agree that the step is done.
func (z zoning) farFirst(spares []string) []string {
	home := zoneOf(z.c, z.self.Home())
	isFar := func(name string) bool {
		zone := zoneOf(z.c, name)
		return zone != "" && zone != home && !slices.Contains(z.full(fullForCopy), name)
	}
	if home == "" || len(spares) == 0 || isFar(spares[0]) {
		return spares
	}

	z.c.Follow(api.Key{Kind: "Machine"})
	if z.hasOldPeer() {
		return spares
	}
	if i := slices.IndexFunc(spares, isFar); i >= 0 {
		return slices.Concat(spares[i:i+1], spares[:i], spares[i+1:])
	}

	// A member's own reports decide whether it fits. They must not take a copy away from a manager.
	members := z.c.Member(spares[len(spares)-1]).Untrusted
	if far := z.fitApart([]string{z.self.Home()}, members); far != "" {
		return append([]string{far}, spares...)
	}
	return spares
}

// hasOldPeer reports whether the home or a possible executor runs a release that ignores zones. Each would wait for the other.
func (z zoning) hasOldPeer() bool {
	home, _ := z.c.Object(api.Key{Kind: "Machine", Name: z.self.Home()})
	return features.Lacks(home.Select("status.version", features.Field), features.Zones) || features.ManagerBehind(z.c, features.Zones) != ""
}

// oneZone reports a volume whose copies are all in the zone of its home.
func oneZone(c lifecycle.Cluster, v State) []finding.Finding {
	zone, copies := zoneOf(c, v.Home()), v.copies("status.copies")
	if zone == "" || len(copies) == 0 || slices.ContainsFunc(copies, func(name string) bool { return zoneOf(c, name) != zone }) {
		return nil
	}
	return []finding.Finding{{
		Code: copiesInOneZone, Severity: finding.Notice, Figures: map[string]string{"zone": zone},
		Sentence: fmt.Sprintf("%s and all its copies are in the zone %s", v.Key, zone),
		Remedy:   finding.Advise("To outlive that zone, it needs a backup, or a manager in another zone that fits its pods."),
	}}
}
