package pod

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

// warn implements [lifecycle.Admission.Warn] for every spec that has the fields of a pod.
func warn(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	if weak := Weakened(r.Given); len(weak) > 0 {
		list = append(list, fmt.Sprintf("%s is less isolated from its machine: %s", r.Key, strings.Join(weak, ", ")))
	}
	list = slices.Concat(list, foreignRequirements(d, r), failoverWithoutMajority(d, r), unavailableDevices(d, r))
	if r.Before == nil {
		return list
	}
	return slices.Concat(list, changedMounts(r), changedPasswords(r), rotatedPasswords(d, r))
}

// failoverWithoutMajority warns of onLoss: failover, for a pod or a volume, in a cluster whose voters can't lose one of them.
func failoverWithoutMajority(d *lifecycle.Draft, r lifecycle.Edited) []string {
	_, isBuiltin := d.Kinds[r.Key.Kind]
	if !isBuiltin || !slices.ContainsFunc(r.Given.Paths(), func(path string) bool {
		return (path == "spec.onLoss" || api.Match("spec.volumes.*.onLoss", path)) && r.Given.String(path) == LossFailover
	}) {
		return nil
	}

	managers := 0 // each becomes a voter soon after it has joined
	for _, o := range d.Cluster.Objects("Machine") {
		if m := d.Cluster.Member(o.Key.Name); !m.Removed && !m.Untrusted {
			managers++
		}
	}
	if managers >= 3 {
		return nil
	}
	return []string{fmt.Sprintf("%s: onLoss: failover needs three voters, and the cluster has %d, so nothing fails over, "+
		"and the loss of any voter stops its pods; add a machine, or write onLoss: wait", r.Key, managers)}
}

// sibling returns the object in the user's own namespace that a requirement without a namespace may have meant. key is what the
// text does mean: an object in the namespace default.
func sibling(user api.Key, text string, key api.Key) (api.Key, bool) {
	ambiguous := strings.Count(text, "/") == 1 && key.Namespace == api.DefaultNamespace && user.Namespace != api.DefaultNamespace
	return api.Key{Kind: key.Kind, Namespace: user.Namespace, Name: key.Name}, ambiguous
}

// foreignRequirements warns of a requirement that leads to the namespace default, although the pod's own has such an object.
func foreignRequirements(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	for _, text := range Required(r.After) {
		key, err := d.Parse(text)
		meant, ambiguous := sibling(r.Key, text, key)
		if err != nil || !ambiguous {
			continue
		}
		if d.Live(meant) != nil || slices.ContainsFunc(d.Edits, func(e lifecycle.Edited) bool { return e.Key == meant && e.After != nil }) {
			list = append(list, fmt.Sprintf("%s requires %s, which is in the namespace default; if you mean %s, write that in full",
				r.Key, text, meant))
		}
	}
	return list
}

// volumeMounts returns the volumes that the containers of a spec mount, with their subpaths, by path.
func volumeMounts(spec api.Fields) map[string]string {
	mounts, own := map[string]string{}, fields.PodSpec(spec).Volumes().Keys()
	for _, c := range containersOf(spec).All() {
		for name, m := range c.Mounts().All() {
			if m.HasVolume() {
				mounts[m.Path()] = path.Join(m.Volume(), m.Subpath())
			} else if slices.Contains(own, name) {
				mounts[m.Path()] = path.Join(name, m.Subpath())
			}
		}
	}
	return mounts
}

// changedMounts warns if a path no longer leads to the volume that it led to.
func changedMounts(r lifecycle.Edited) (list []string) {
	before, after := volumeMounts(r.Before), volumeMounts(r.After)
	for _, path := range slices.Sorted(maps.Keys(before)) {
		old, replaced := before[path], after[path]
		switch {
		case replaced == "":
			list = append(list, fmt.Sprintf("%s: the volume %s is no longer mounted at %s, where the program has kept its data",
				r.Key, old, path))
		case replaced != old:
			list = append(list, fmt.Sprintf("%s: at %s, %s does not get the data of %s, which is kept under its old name",
				r.Key, path, replaced, old))
		}
	}
	return list
}

const keepsPassword = "a database keeps the password that it was created with, so change it there too, or its clients are locked out"

// changedPasswords warns if a password in the spec of a program with data changes.
func changedPasswords(r lifecycle.Edited) (list []string) {
	if !HasVolumes(r.Before) {
		return nil
	}
	for container, c := range containersOf(r.After).All() {
		for name, after := range c.Env().All() {
			before := containersOf(r.Before).Get(container).Env().Get(name)
			// A value that moves into a secret is most likely the same.
			hidden := !strings.Contains(before, "${secret/") && strings.Contains(after, "${secret/")
			if before != "" && before != after && !hidden && secretname.GuardsData(name) {
				list = append(list, fmt.Sprintf("%s has data, and %s changes; %s", r.Key, name, keepsPassword))
			}
		}
	}
	return list
}

// rotatedPasswords warns if a secret's edit changes a password that a program's data may depend on.
func rotatedPasswords(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	changed := func(name string) bool {
		path := api.Child(secret.Values, name)
		return r.Before.Has(path) && r.Before[path] != r.After[path] && secretname.GuardsData(name)
	}
	if !secret.Is(r.Key) || !slices.ContainsFunc(r.Before.Keys(secret.Values), changed) {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(d.Kinds)) {
		kind := d.Kinds[name]
		for _, o := range lifecycle.PossibleUsers(d.Cluster, &kind, r.Key) {
			if HasVolumes(o.Fields) && len(kind.Uses(o.Fields, r.Key, changed)) > 0 {
				list = append(list, fmt.Sprintf("%s has data, and uses a password of %s that changes; %s", o.Key, r.Key, keepsPassword))
			}
		}
	}
	return list
}
