package level

import (
	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// The feature levels above [Floor]. Peers that report none have level 0.
const (
	// Retention adds the day for which deleted data is kept, and the fields that say which data a program needs.
	Retention = 19
	// Privacy adds closed projects and ports, the secret values of a revision, and exemptions for what existed before.
	Privacy = 20
	// History adds the pool and the timed snapshots of volumes, and copies that compare only the changed blocks.
	History = 21
)

// Latest returns the level of this program.
func Latest() int { return History }

// Field has the feature level in the status of a machine.
const Field = "status.loops.inventory.features"

// FieldNoSync says in the status of a machine why it can't keep synchronous volumes.
const FieldNoSync = "status.loops.inventory.noSync"

// Since returns the level that a peer needs for a path in an object of a kind, or 0 if all peers from [Floor] on know it.
func Since(c *api.Catalog, kind, path string) int {
	field, _ := c.FieldOf(kind, path)
	return field.Since
}

// Lacks reports whether a machine with this status is below a level. One that has not reported its version yet runs
// nothing, and doesn't count.
func Lacks(status api.Fields, level int) bool {
	return status.Has("status.version") && status.Int(Field) < int64(level)
}

// Behind returns the first machine of a cluster that is below a level, or "".
func Behind(c lifecycle.Cluster, level int) string { return firstBehind(c, level, c.Belongs) }

// ManagerBehind is like [Behind], but leaves out the machines with the rank member, whose reports are not trusted.
func ManagerBehind(c lifecycle.Cluster, level int) string {
	return firstBehind(c, level, func(machine string) bool { return c.Belongs(machine) && !c.Member(machine).Untrusted })
}

func firstBehind(c lifecycle.Cluster, level int, counts func(machine string) bool) string {
	if level <= Latest() && c.UpToDate() {
		return ""
	}
	for _, m := range c.Objects("Machine") {
		if counts(m.Key.Name) && Lacks(m.Select("status.version", Field), level) {
			return m.Key.Name
		}
	}
	return ""
}
