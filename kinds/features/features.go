package features

import (
	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/stepview"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// The feature levels. Peers that report none have level 0.
const (
	// Docker adds the fields that make a Compose file behave as in Docker.
	Docker = 1
	// Users adds users and their roles.
	Users = 2
	// Teams adds limits on outgoing traffic.
	Teams = 3
	// Access adds the roles of pods, and the limits of namespaces.
	Access = 4
	// Ranks adds machines with the rank member, and the machines of namespaces.
	Ranks = 5
	// Traffic adds the options of sites, autoscaling, and pods that sleep.
	Traffic = 6
	// Operations adds alerts, and the settings for metrics and logs.
	Operations = 7
	// Zones adds no field. Voters spread over zones.
	Zones = 8
	// Data adds snapshots, rollbacks with data, and shared storage.
	Data = 9
	// Maintenance adds turns for planned moves, pods that stay on a drained machine, and partial paths of routes.
	Maintenance = 10
	// Hosting adds CDI devices, subpaths, reservations, ports on the loopback, rate limits, updates, and imports from Docker.
	Hosting = 11
	// Scale adds no field of a spec. Machines change their routes without a result in the log, and a rollout drains a pod ahead.
	Scale = 12
	// Sync adds synchronous volumes, and the durable registers of the voters.
	Sync = 13
	// Orderly adds overlapping pods on a volume, trials of revisions by their own probes, and the order in which pods stop.
	Orderly = 14
	// Projects adds revisions of projects, one-off pods, hooks, and the error pages and maintenance of sites.
	Projects = 15
	// Guest adds the networks that projects share, and the settings that sites take from a proxy's project.
	Guest = 16
	// Failover adds the PROXY protocol and the DNS records of sites.
	Failover = 17
	// Forks adds forks of projects with their fence, and disposable volumes.
	Forks = 18
	// Retention adds the day for which deleted data is kept, and the fields that say which data a program needs.
	Retention = 19
	// Privacy adds closed projects and ports, the secret values of a revision, and exemptions for what existed before.
	Privacy = 20
)

// Latest returns the level of this program.
func Latest() int { return Privacy }

// Field has the feature level in the status of a machine.
const Field = "status.loops.inventory.features"

// FieldNoSync says in the status of a machine why it can't keep synchronous volumes. Peers below [Sync] never report it.
const FieldNoSync = "status.loops.inventory.noSync"

// Since returns the level that a peer needs for a path in an object of a kind, or 0 if all peers know it.
func Since(c *api.Catalog, kind, path string) int {
	field, known := c.FieldOf(kind, path)
	// Older peers know the field, but not that every machine has this label. To a Pool, it is a label like any other.
	if known && kind != "Pool" && path == api.Child("spec.require", sched.LabelHostname) {
		return Docker
	}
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
	if level <= Latest() && stepview.UpToDate(c) {
		return ""
	}
	for _, m := range c.Objects("Machine") {
		if counts(m.Key.Name) && Lacks(m.Select("status.version", Field), level) {
			return m.Key.Name
		}
	}
	return ""
}
