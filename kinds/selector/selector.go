// Package selector evaluates spec.machines of a Namespace: the machines that may have its pods, volumes and secrets.
//
// It is apart from package namespace, which depends on the kinds that it limits.
package selector

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// NamespaceKind is the kind of the objects that have a selector.
const NamespaceKind = "Namespace"

// Is reports whether a key is that of a Namespace.
func Is(key api.Key) bool { return key.Kind == NamespaceKind }

// The fields of a selector.
const (
	Field             = "spec.machines"
	FieldRequire      = Field + ".require"
	FieldManagersOnly = Field + ".managersOnly"
)

// Selector selects the machines of a namespace. The zero value allows all.
type Selector struct {
	// Key is the key of the Namespace.
	Key          api.Key
	require      map[string]string
	managersOnly bool
}

// Of returns the selector of a namespace. An object that derives fields from it is evaluated again when it changes.
func Of(c lifecycle.Cluster, namespace string) Selector {
	o, exists := c.Follow(api.Key{Kind: NamespaceKind, Name: namespace})
	if !exists || o.Deleted {
		return Selector{}
	}
	return Read(o.Key, o.Fields)
}

// Read returns the selector in the fields of a Namespace.
func Read(key api.Key, f api.Fields) Selector {
	return Selector{Key: key, require: f.Map(FieldRequire), managersOnly: f.Bool(FieldManagersOnly)}
}

// AllowsAll reports whether the selector sets no condition.
func (s Selector) AllowsAll() bool { return len(s.require) == 0 && !s.managersOnly }

// Allows reports whether a machine may have the namespace's pods and volumes. A machine without an object meets no condition.
func (s Selector) Allows(c lifecycle.Cluster, machine string) bool {
	if s.managersOnly && c.Member(machine).Untrusted {
		return false
	}
	return s.selects(c, machine)
}

// AllowsMember is like Allows, for a machine that is known to have the rank member.
func (s Selector) AllowsMember(c lifecycle.Cluster, machine string) bool {
	return !s.managersOnly && s.selects(c, machine)
}

func (s Selector) selects(c lifecycle.Cluster, machine string) bool {
	if s.AllowsAll() {
		return true
	}

	o, exists := c.Follow(api.Key{Kind: "Machine", Name: machine})
	if !exists || o.Deleted {
		return false
	}
	return s.matches(machine, o.Fields.Map("spec.labels"))
}

// AllowsMemberWith is like AllowsMember, for a caller that has the machine's labels and no view of the cluster.
func (s Selector) AllowsMemberWith(machine string, labels map[string]string) bool {
	return !s.managersOnly && s.matches(machine, labels)
}

func (s Selector) matches(machine string, labels map[string]string) bool {
	return sched.Machine{Name: machine, Labels: labels}.Mismatch(s.require, nil) == ""
}

// SharesSecrets reports whether a machine may have the namespace's secrets. Managers have those of all namespaces.
func (s Selector) SharesSecrets(c lifecycle.Cluster, machine string) bool {
	return c.Belongs(machine) && (!c.Member(machine).Untrusted || s.Allows(c, machine))
}

// String describes the allowed machines, as in "managers with zone=eu".
func (s Selector) String() string {
	machines := "machines"
	if s.managersOnly {
		machines = "managers"
	}

	var labels []string
	for _, name := range slices.Sorted(maps.Keys(s.require)) {
		if name == sched.LabelFence {
			labels = append(labels, "a peer that knows forks")
		} else {
			labels = append(labels, name+"="+s.require[name])
		}
	}
	if len(labels) == 0 {
		return machines
	}
	return machines + " with " + strings.Join(labels, " and ")
}

// Withheld returns the sorted namespaces whose secrets a machine may not have.
func Withheld(c lifecycle.Cluster, machine string) (namespaces []string) {
	if !c.Member(machine).Untrusted {
		return nil
	}

	for _, o := range c.Objects(NamespaceKind) {
		if !Of(c, o.Key.Name).Allows(c, machine) {
			namespaces = append(namespaces, o.Key.Name)
		}
	}
	return namespaces
}

// ZoneOf returns the zone of a machine, or "". Only people write it.
func ZoneOf(machine *lifecycle.Object) string {
	return machine.Fields.String("spec.labels." + sched.LabelZone)
}

// Labels returns the labels by which a machine is chosen for a pod: those that people have set, and [sched.LabelArch]. A namespace's
// selector does not see that one, since it guards secrets, and a machine reports its processor itself.
func Labels(machine *lifecycle.Object) map[string]string {
	labels := map[string]string{}
	if arch := machine.Select("status.architecture").String("status.architecture"); arch != "" {
		labels[sched.LabelArch] = arch
	}
	maps.Copy(labels, machine.Fields.Map("spec.labels"))
	return labels
}
