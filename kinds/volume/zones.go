package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/finding"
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
// Nor is a member, which is not trusted with more copies than it would get anyway.
//
// No copy moves for a zone. The first round to another place can take hours, and the old copy would meanwhile get too old for a failover.
type zoning struct{ *group }

// apart reports whether a machine is a manager in a zone that none of the holders is in.
func (z zoning) apart(machine string, holders []string) bool {
	zone := zoneOf(z.c, machine)
	if zone == "" || z.c.Member(machine).Untrusted {
		return false
	}
	return !slices.ContainsFunc(holders, func(name string) bool { return zoneOf(z.c, name) == zone })
}

// fitApart returns a machine for a copy that is apart from the holders, or "". The holders include the home.
func (z zoning) fitApart(holders []string) string {
	if zoneOf(z.c, z.self.Home()) == "" {
		return ""
	}

	avoid := z.full(fullForCopy)
	for _, m := range z.c.Objects("Machine") {
		if !z.apart(m.Key.Name, holders) {
			avoid = append(avoid, m.Key.Name)
		}
	}
	choice, _ := z.essential().fit(Wish{Avoid: avoid})
	return choice
}

// isNear reports whether a machine is in the zone of the home.
func (z zoning) isNear(machine string) bool {
	return zoneOf(z.c, machine) == zoneOf(z.c, z.self.Home())
}

// lostNear counts the copies in the zone of the home that are not among the spares any more.
func (z zoning) lostNear(spares []string) (count int) {
	for _, name := range z.self.copies("status.copies") {
		if name != z.self.Home() && z.isNear(name) && !slices.Contains(spares, name) {
			count++
		}
	}
	return count
}

// fitCopy returns a machine for a further copy, or else the reason why there is none. It prefers a further zone, unless the copy
// replaces a near one: that is urgent, and nobody has chosen the time for a long first round.
func (z zoning) fitCopy(holders []string, replacesNear bool) (choice, why string) {
	if !replacesNear {
		choice = z.fitApart(holders)
	}
	if choice != "" {
		return choice, ""
	}
	return z.essential().fit(Wish{Avoid: holders})
}

// keep returns the spares that remain if fewer are wanted: the first ones. If those are all in the zone of the home, the last of them
// makes way for a copy that is apart, and current for the whole group. The other volumes of a group choose among the copies of
// its leader by the same rule, so they agree with it whether or not it has decided yet.
func (z zoning) keep(spares []string, want int) []string {
	kept, home := slices.Clone(spares[:want]), z.self.Home()
	zone := zoneOf(z.c, home)
	leader := z.volumes[0]
	leaderWants := int(leader.Fields.Int("spec.copies"))
	if leaderWants > want || zone == "" || slices.ContainsFunc(kept, func(name string) bool { return zoneOf(z.c, name) != zone }) {
		return kept
	}

	for _, name := range spares[want:] {
		lacks := func(s State) bool {
			return s.Fields.Int("spec.copies") > 0 && !slices.Contains(s.copies("status.copied"), name)
		}
		if leaderWants > 0 && !slices.Contains(leader.copies("status.copies"), name) {
			continue
		}
		if want > 0 && z.apart(name, []string{home}) && z.c.Member(name).Alive && !slices.ContainsFunc(z.volumes, lacks) {
			kept[want-1] = name
			break
		}
	}
	return kept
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
		Remedy: finding.Advise("To outlive that zone, it needs a backup, or a copy on a manager in another zone that fits its pods. " +
			"To move a copy there, raise copies by one, and lower it when status.copied lists that manager. " +
			"Machines in status.fullForCopy are skipped until copies is lowered."),
	}}
}
