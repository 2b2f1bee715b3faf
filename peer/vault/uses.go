package vault

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// allowance says which values a machine keeps. The zero value is that of a manager, which keeps all.
type allowance struct {
	// withheld lists the namespaces that rule the machine out.
	withheld []string
	// used has the names of the values that something on the machine uses, sorted. The name "" stands for all values of a secret.
	// If it is nil, all secrets count as used.
	used map[api.Key][]string
}

// allowanceOf returns the allowance of a machine.
func allowanceOf(c lifecycle.Cluster, machine string) allowance {
	if !c.Member(machine).Untrusted {
		return allowance{}
	}
	return allowance{withheld: selector.Withheld(c, machine), used: usedOn(c, machine)}
}

func (a allowance) equals(b allowance) bool {
	return slices.Equal(a.withheld, b.withheld) && maps.EqualFunc(a.used, b.used, slices.Equal) // used is never empty, unless it is nil
}

func (a allowance) rulesOut(key api.Key) bool { return slices.Contains(a.withheld, key.Namespace) }

// keeps reports whether the machine keeps any value of a secret.
func (a allowance) keeps(key api.Key) bool {
	return !a.rulesOut(key) && (a.used == nil || len(a.used[key]) > 0)
}

// split divides some references of a secret into those that the machine uses, and the others. A name covers its earlier values.
func (a allowance) split(key api.Key, r Refs, refs []string) (used, unused []string) {
	isUsed := func(name string) bool { return slices.Contains(a.used[key], name) }
	if a.used == nil || isUsed("") {
		return refs, nil
	}

	for _, ref := range refs {
		if slices.ContainsFunc(r.names[ref], isUsed) {
			used = append(used, ref)
		} else {
			unused = append(unused, ref)
		}
	}
	return used, unused
}

// ofAllMachines names the secrets of the default namespace with which each machine pulls images and ships logs.
var ofAllMachines = []string{"registries", "log-shipping"}

// usedOn returns the values that a member needs for its pods, for the backups of its volumes, and to serve sites. Only managers order
// certificates and send alerts. It returns nil while an older manager expects all secrets on all members.
func usedOn(c lifecycle.Cluster, member string) map[api.Key][]string {
	if level.ManagerBehind(c, level.Privacy) != "" {
		return nil
	}

	used := map[api.Key][]string{}
	add := func(key api.Key, name string) {
		if secret.Is(key) && key.Name != "" {
			used[key] = append(used[key], name)
		}
	}

	for _, name := range ofAllMachines {
		add(secret.Key(api.DefaultNamespace, name), "")
	}
	isHere := func(o lifecycle.Outline) bool { return o.Machine == member }
	for o := range c.Find("Pod", isHere) {
		for _, use := range pod.SecretUses(o.Key.Namespace, o.Fields) {
			add(use.Secret, use.Name)
		}
	}
	for o := range c.Find("Volume", isHere) {
		add(volume.Backup(o.Key, o.Fields).Secret, "")
	}
	for _, o := range c.Objects("Site") {
		for _, key := range site.ServedSecrets(o.Key, o.Fields) {
			add(key, "")
		}
	}

	for key, names := range used {
		slices.Sort(names)
		used[key] = slices.Compact(names)
	}
	return used
}

// namedEarlierOn returns the names of the values of a secret that any revision of a member's pods uses.
func namedEarlierOn(c *peer.Core, key api.Key, member string) (names []string) {
	isHere := func(o lifecycle.Outline) bool { return o.Machine == member && o.Key.Namespace == key.Namespace }
	for o := range c.Cluster(nil).Find("Pod", isHere) {
		for _, incarnation := range c.Incarnations(o.Key) {
			for rev, version := range incarnation.Versions() {
				if !rev.IsRev || incarnation.Deleted() {
					continue
				}
				for _, use := range pod.SecretUses(key.Namespace, version.Spec()) {
					if use.Secret == key {
						names = append(names, use.Name)
					}
				}
			}
		}
	}
	return names
}

// opensBackupsFor reports whether a member may have to open backups with a secret that it doesn't keep: one that its volume has had
// before, or that of another volume whose backup it restores into a new one.
func opensBackupsFor(c *peer.Core, key api.Key, member string) bool {
	ofNamespace := func(o lifecycle.Outline) bool { return o.Key.Namespace == key.Namespace }
	volumes := slices.Collect(c.Cluster(nil).Find("Volume", ofNamespace))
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
