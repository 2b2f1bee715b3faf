package vault

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// allowance says which secrets a machine keeps. The zero value is that of a manager, which keeps all.
type allowance struct {
	// withheld lists the namespaces that rule the machine out.
	withheld []string
	// used has the secrets that something on the machine uses. If it is nil, all count as used.
	used map[api.Key]bool
}

// allowanceOf returns the allowance of a machine.
func allowanceOf(c lifecycle.Cluster, machine string) allowance {
	if !c.Member(machine).Untrusted {
		return allowance{}
	}
	return allowance{withheld: selector.Withheld(c, machine), used: usedOn(c, machine)}
}

func (a allowance) equals(b allowance) bool {
	return slices.Equal(a.withheld, b.withheld) && maps.Equal(a.used, b.used) // used is never empty, unless it is nil
}

func (a allowance) rulesOut(key api.Key) bool { return slices.Contains(a.withheld, key.Namespace) }

func (a allowance) keeps(key api.Key) bool { return !a.rulesOut(key) && (a.used == nil || a.used[key]) }

// ofAllMachines names the secrets of the default namespace with which each machine pulls images and ships logs.
var ofAllMachines = []string{"registries", "log-shipping"}

// usedOn returns the secrets that a member needs for its pods, for the backups of its volumes, and to serve sites. Only managers order
// certificates and send alerts. It returns nil while an older manager expects all secrets on all members.
func usedOn(c lifecycle.Cluster, member string) map[api.Key]bool {
	if features.ManagerBehind(c, features.Privacy) != "" {
		return nil
	}

	var keys []api.Key
	for _, name := range ofAllMachines {
		keys = append(keys, secret.Key(api.DefaultNamespace, name))
	}
	isHere := func(o lifecycle.Outline) bool { return o.Machine == member }
	for o := range lifecycle.Find(c, "Pod", isHere) {
		keys = append(keys, pod.Sources(o.Key.Namespace, o.Fields)...)
	}
	for o := range lifecycle.Find(c, "Volume", isHere) {
		keys = append(keys, volume.Backup(o.Key, o.Fields).Secret)
	}
	for _, o := range c.Objects("Site") {
		keys = append(keys, site.ServedSecrets(o.Key, o.Fields)...)
	}

	used := map[api.Key]bool{}
	for _, key := range keys {
		if secret.Is(key) && key.Name != "" {
			used[key] = true
		}
	}
	return used
}

// opensBackupsFor reports whether a member may have to open backups with a secret that it doesn't keep: one that its volume has had
// before, or that of another volume whose backup it restores into a new one.
func opensBackupsFor(c *peer.Core, key api.Key, member string) bool {
	ofNamespace := func(o lifecycle.Outline) bool { return o.Key.Namespace == key.Namespace }
	volumes := slices.Collect(lifecycle.Find(c.Cluster(nil), "Volume", ofNamespace))
	isHome := func(o *lifecycle.Object) bool { return volume.Of(o).Home() == member }
	hasNewVolume := slices.ContainsFunc(volumes, func(o *lifecycle.Object) bool {
		isPlain := !o.Fields.Has(volume.FieldOwner) && volume.Backup(o.Key, o.Fields).Repository == ""
		return isHome(o) && isPlain && volume.Of(o).Claim.Term <= 1
	})

	for _, o := range volumes {
		if !isHome(o) && !hasNewVolume {
			continue
		}
		for _, incarnation := range c.Incarnations(o.Key) {
			for _, version := range incarnation.Versions() {
				if volume.Backup(o.Key, version.Spec()).Secret == key {
					return true
				}
			}
		}
	}
	return false
}
