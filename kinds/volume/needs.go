package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
)

// This file has the requirements of synchronous volumes.

// SyncLack returns why a machine can't keep synchronous volumes, or "". The text follows the machine's name.
func SyncLack(c lifecycle.Cluster, machine string) string {
	m, ok := c.Follow(api.Key{Kind: "Machine", Name: machine})
	if !ok {
		return "does not belong to the cluster"
	}

	status := m.Select("status.version", level.FieldNoSync)
	switch {
	case c.Member(machine).Untrusted:
		return "is a member, and only managers keep synchronous volumes"
	case !fields.MachineStatus(status).HasVersion():
		return "has not reported its inventory yet"
	case status.Has(level.FieldNoSync):
		return fmt.Sprintf("can't keep synchronous volumes (%s)", status.String(level.FieldNoSync))
	}
	return ""
}

// needsSync is also true while sync is being turned on or off.
func needsSync(s State) bool { return s.Sync || s.Claim.Sync }

// syncLack returns why a synchronous volume keeps its group off a machine, or "". A lack may pass, as after each boot. So it never
// moves a home or a connected copy, and replaces another copy only as late as silence would.
func syncLack(g *group, machine string) string {
	if !slices.ContainsFunc(g.volumes, needsSync) {
		return ""
	}
	lack := SyncLack(g.c, machine)
	m, ok := g.c.Object(api.Key{Kind: "Machine", Name: machine})
	if lack == "" || !ok || g.c.Member(machine).Untrusted {
		return lack
	}

	due := m.Results["inventory"].Started.Add(sparePatience)
	for _, s := range g.volumes {
		switch {
		case needsSync(s) && s.Home() == machine, s.Claim.Sync && s.syncStatus().Machine() == machine:
			return ""
		case s.Claim.Sync && slices.Contains(s.assigned(), machine) && g.c.Now().Before(due):
			g.c.WakeAt(due)
			return ""
		}
	}
	return lack
}

// CheckNoSyncOn refuses to take a requirement, such as "WireGuard", from a machine that has a synchronous volume or its copy.
func CheckNoSyncOn(c lifecycle.Cluster, machine, requirement string) *api.Error {
	for _, o := range c.Objects(table.Name) {
		s := In(c, o)
		if !o.Deleted && needsSync(s) && (s.Wants(machine) || s.syncStatus().Machine() == machine) {
			return api.Errorf(api.Invalid, "%s needs %s, since it keeps the synchronous %s or its copy; "+
				"first turn sync off, or use `peer volume move`, which leaves the copy on the old home", machine, requirement, s.Key)
		}
	}
	return nil
}

// checkSync reports the fields that a synchronous volume below a path lacks.
func checkSync(f api.Fields, at string, add api.Report) {
	if !f.Bool(at + ".sync") {
		return
	}
	if !f.Has(at + ".size") {
		add(at+".sync", "a synchronous volume needs a size; add one, as in size: 20Gi")
	}
	if f.Int(at+".copies") != 1 {
		add(at+".sync", "a synchronous volume has exactly one copy; write copies: 1")
	}
}

// warnSync warns of the surprises in new settings of sync. The first replica stands for all.
func warnSync(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	needs := []lifecycle.Need{{Key: r.Key, Fields: r.After}}
	if !Is(r.Key) {
		needs = d.Needs(r.Key, r.After)
	}

	for _, need := range needs {
		if need.Fields == nil || need.Slot > 0 {
			continue
		}
		var before api.Fields
		if v := d.Live(need.Key); v != nil {
			before = v.Fields
		}

		was, is := fields.VolumeSpec(before).Sync(), fields.VolumeSpec(need.Fields).Sync()
		if before != nil && was != is {
			list = append(list, fmt.Sprintf("%s: turning sync on or off stops its pods for a while, and it can't fail over "+
				"until a new copy is complete", need.Key))
		}
		if is && !leased(need.Fields) && (!was || leased(before)) {
			list = append(list, fmt.Sprintf("%s is synchronous, but does not fail over; for that, add onLoss: failover", need.Key))
		}
		if is && fields.VolumeSpec(need.Fields).HasEvery() && (!was || before["spec.every"] != need.Fields["spec.every"]) {
			list = append(list, fmt.Sprintf("%s is synchronous, so the field every has no effect; remove it", need.Key))
		}
	}
	return list
}
