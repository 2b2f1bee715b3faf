package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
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

	avoid := z.full(forCopy)
	for _, m := range z.c.Objects("Machine") {
		if !z.apart(m.Key.Name, holders) {
			avoid = append(avoid, m.Key.Name)
		}
	}
	choice, _ := z.fitAvoiding(avoid, holders)
	return choice
}

// isNear reports whether a machine is in the zone of the home.
func (z zoning) isNear(machine string) bool {
	return zoneOf(z.c, machine) == zoneOf(z.c, z.self.Home())
}

// lostNear counts the copies that were in the zone of the home, and are not among the spares any more.
func (z zoning) lostNear(spares []string) (count int) {
	for _, name := range z.self.assigned() {
		if slices.Contains(spares, name) {
			continue
		}
		if name == z.self.Home() { // the copy has become the home, so it was near if the former home is
			name = z.self.formerHome()
		}
		if z.isNear(name) {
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
	return z.fitAvoiding(holders, holders)
}

// fitAvoiding demands the devices of the pods, unless only the holders have them. A copy without them still saves the data.
func (z zoning) fitAvoiding(avoid, holders []string) (choice, why string) {
	equipped, _ := z.essential().fit(constraints{Avoid: holders})
	return z.essential().fit(constraints{Avoid: avoid, IgnoreDevices: equipped == ""})
}

// keep returns the spares that remain if fewer are wanted. The other volumes of a group choose among the copies of its leader by the
// same rule, so they agree with it whether or not it has decided yet.
func (z zoning) keep(spares []string, want int) []string {
	kept := slices.Clone(spares)
	if int(z.volumes[0].spec().Copies()) > want {
		return kept[:want]
	}

	for len(kept) > want {
		i := z.leastUseful(kept)
		kept = slices.Delete(kept, i, i+1)
	}
	return kept
}

// leastUseful returns the index of the last copy that is not current, or else of the last that adds no zone, or else of the last.
func (z zoning) leastUseful(spares []string) int {
	for i, name := range slices.Backward(spares) {
		if !z.isCurrent(name) {
			return i
		}
	}

	home := z.self.Home()
	for i, name := range slices.Backward(spares) {
		others := slices.Concat(spares[:i], spares[i+1:], []string{home})
		if zoneOf(z.c, home) == "" || !z.apart(name, others) {
			return i
		}
	}
	return len(spares) - 1
}

// isCurrent reports whether a machine is alive, and has got the last round of each volume of the group that has copies.
func (z zoning) isCurrent(machine string) bool {
	leader := z.volumes[0]
	if leader.spec().Copies() > 0 && !slices.Contains(leader.assigned(), machine) {
		return false
	}

	lacks := func(s State) bool {
		return s.spec().Copies() > 0 && !slices.Contains(s.copied(), machine)
	}
	return z.c.Member(machine).Alive && !slices.ContainsFunc(z.volumes, lacks)
}

// oneZone reports a volume whose copies are all in the zone of its home.
func oneZone(c lifecycle.Cluster, v State) []finding.Finding {
	zone, copies := zoneOf(c, v.Home()), v.assigned()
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
