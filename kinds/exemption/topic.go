package exemption

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// Topic is an earlier default.
type Topic struct {
	// Name is the name of its exemptions, such as open-project.
	Name string
	// Keeps is a clause without a subject that says what a covered object still does, such as "admits every project".
	Keeps string
	// Before is a sentence that says how to prepare for the end of the exemption.
	Before string
	// Uses returns everything that relies on the earlier default now, in any order. It may repeat itself.
	Uses func(lifecycle.Cluster) []Use
}

// Topics returns all topics.
func Topics() []Topic {
	return []Topic{
		bothProtocols(), localVisitors(), metadata(), openProject(), passedLogin(),
		pastFirewall(), plainLinks(), plainSites(), repeatedWorkers(), unnamedProxy(),
	}
}

// Use is something that relies on an earlier default.
type Use struct {
	// Object is the object that people wrote. The key of a Namespace stands for a whole project, even if that object does not exist.
	Object api.Key
	// Detail narrows it down, as to one port. It may be "".
	Detail string
}

// String returns the use as an entry of spec.covers.
func (u Use) String() string { return strings.TrimSpace(u.Object.String() + " " + u.Detail) }

// Key returns the key of the topic's exemption that would cover the use. Those for machines are in the default namespace.
func (u Use) Key(topic string) api.Key {
	if selector.Is(u.Object) {
		return Key(u.Object.Name, topic)
	}
	return Key(cmp.Or(u.Object.Namespace, api.DefaultNamespace), topic)
}

// In returns the same use in another project.
func (u Use) In(project string) Use {
	if selector.Is(u.Object) {
		u.Object.Name = project
	} else {
		u.Object.Namespace = project
	}
	return u
}

// Covers reports whether a use keeps the earlier default of the topic with a name. The answer changes only with an Exemption, or
// with the feature level of a manager.
func Covers(c lifecycle.Cluster, topic string, u Use) bool {
	return Upgrading(c) || slices.Contains(covered(c, u.Key(topic)), u.String())
}

// Upgrading reports whether everything is covered, since the exemptions are not recorded yet.
func Upgrading(c lifecycle.Cluster) bool { return Exists(c, Upgrade()) || NoManagerUpgraded(c) }

// NoManagerUpgraded reports whether all managers that have reported a release have reported an earlier one. One manager that goes
// back later thus reopens nothing on the others.
func NoManagerUpgraded(c lifecycle.Cluster) bool {
	if level.ManagerBehind(c, level.Privacy) == "" {
		return false
	}
	return !slices.ContainsFunc(c.Objects("Machine"), func(m *lifecycle.Object) bool {
		name := m.Key.Name
		return c.Belongs(name) && !c.Member(name).Untrusted && m.Select(level.Field).Int(level.Field) >= level.Privacy
	})
}

// Exists reports whether an exemption is in force.
func Exists(c lifecycle.Cluster, key api.Key) bool {
	o, exists := c.Object(key)
	return exists && !o.Deleted
}

func covered(c lifecycle.Cluster, key api.Key) []string {
	o, exists := c.Object(key)
	if !exists || o.Deleted {
		return nil
	}
	return o.Fields.Strings(FieldCovers)
}

// Needed returns the fields of each exemption that lacks a present use of some topics. They keep the entries that it has.
func Needed(c lifecycle.Cluster, topics []Topic) map[api.Key]api.Fields {
	uses := map[api.Key][]string{}
	for _, t := range topics {
		for _, u := range t.Uses(c) {
			key := u.Key(t.Name)
			uses[key] = append(uses[key], u.String())
		}
	}

	needed := map[api.Key]api.Fields{}
	for key, entries := range uses {
		had := covered(c, key)
		if len(without(entries, had)) == 0 {
			continue
		}
		all := slices.Concat(entries, had)
		slices.Sort(all)
		needed[key] = api.Fields{FieldCovers: api.List(slices.Compact(all)...)}
	}
	return needed
}

// without returns the entries of a list that another lacks.
func without(list, other []string) (rest []string) {
	for _, entry := range list {
		if !slices.Contains(other, entry) {
			rest = append(rest, entry)
		}
	}
	return rest
}
