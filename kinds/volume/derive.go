package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// failuresPerSetback is how often the step transfer may fail before the step send runs again.
const failuresPerSetback = 3

// derive returns the steps' reads from the claims, the group and the machines.
func derive(g *group, o *lifecycle.Object) (d derived) {
	s := g.self
	d.Claim, d.location, d.move = claimOf(s.Claim), g.location(), moveOf(s)
	d.Causes = g.causesToMove()

	var ids []string
	for _, u := range g.mounters {
		ids, d.Images = append(ids, u.Pod.ID), append(d.Images, u.Images...)
		if u.Runs == s.Claim.Machine && slices.Contains(u.Volumes, s.Key) {
			d.Running = append(d.Running, u.Pod.Key.String())
		}
	}
	d.Images = slices.Compact(slices.Sorted(slices.Values(d.Images)))
	d.Setbacks = int64(o.Results[stepTransfer].Failures / failuresPerSetback)
	if d.Moving {
		d.Pods = codec.Some(ids)
	}

	if s.Claim.Sync {
		d.Partners = codec.Some(s.partners())
	}
	if s.spec().Copies() > 0 {
		d.Spares = codec.Some(slices.Concat(g.spares(), g.full(forCopy), g.refused()))
		d.Evacuated, d.Unused = g.evacuated(), neverUsed(g.c, s)
		d.Shutdown, d.Next.FromLastCopy = lastRound(g.c, s, d.Next)
	}

	if s.spec().Backup().HasTo() {
		d.SecretVersion, d.Missed = secretVersion(g.c, s), missedBackup(g.c, s, o.Results[stepBackup])
	}
	return d
}

func (g *group) location() location {
	next := transition(g.homeFacts())
	next.Mounted, next.KeepSync = mountedInConversion(g.self, g.mounters), postponesConversion(g.self, g.volumes)

	l := location{Next: next, NextBelongs: g.c.Belongs(next.machine())}
	if next.fromCopy() {
		l.Tried = g.self.tried
	}
	return l
}

// causesToMove returns a fingerprint of the possible causes of a new target for the group. Nothing parses it.
func (g *group) causesToMove() (causes []string) {
	for _, machine := range append(g.preferred(), g.self.Home()) {
		causes = append(causes, machine, fmt.Sprint(g.usable(machine, 0), g.c.Member(machine).Alive))
		if g.barred(machine) {
			causes = append(causes, "barred")
		}
	}
	if (draining{g}).stays() {
		causes = append(causes, "stays")
	}

	causes = append(causes, g.full(forMove)...)
	for _, u := range g.users {
		causes = append(causes, u.Demand, fmt.Sprint(u.Stuck))
	}
	return append(causes, g.requested())
}
