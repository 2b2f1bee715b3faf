package admit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// clusterSettings are the pairs of a config and a secret, in the default namespace, that all machines obey.
var clusterSettings = []struct{ name, purpose string }{
	{"registries", "pull images"},
	{"log-shipping", "send the logs of all namespaces away"},
}

// Privilege returns why prepared edits equal root on a machine, or reach into another namespace. It returns "" if they don't.
func Privilege(c *peer.Core, w *Weakened, edits []peer.Edit) string {
	d := &lifecycle.Draft{Cluster: c.Cluster(nil), Kinds: byName(), Parse: kinds.Catalog().KeyFromString}
	for _, e := range edits {
		if len(e.Switch.Skip) > 0 || skips(e.Fields) {
			return fmt.Sprintf("%s would skip steps, which may protect its machine", e.Key)
		}
		d.Edits = append(d.Edits, edited(d, e))
	}

	for _, e := range d.Edits {
		if why := privilege(c, w, d, e); why != "" {
			return why
		}
	}
	return ""
}

func skips(f api.Fields) bool { return len(f.Strings("lifecycle.skip")) > 0 }

func privilege(c *peer.Core, w *Weakened, d *lifecycle.Draft, e lifecycle.Edited) string {
	if why := editsSettings(e.Key); why != "" {
		return why
	}

	specs := []api.Fields{e.After}
	if old, exists := d.Cluster.Object(e.Key); exists { // also a deleted one: its containers run until the deletion is done
		specs = append(specs, old.Fields)
	}
	for _, spec := range specs {
		if held := privilegesOf(e.Key, spec); len(held) > 0 {
			return fmt.Sprintf("%s has %s", e.Key, strings.Join(held, ", "))
		}
	}

	if why := cmp.Or(earlierPrivilege(c, w, d, e.Key), sharedWithPrivileged(c, w, d, e)); why != "" {
		return why
	}
	if why := cmp.Or(usesLogins(d, e), takesSecretOfPrivileged(c, w, d, e)); why != "" {
		return why
	}
	for _, k := range builtin() {
		if k.Admission.Privilege == nil {
			continue
		}
		if why := k.Admission.Privilege(d, e); why != "" {
			return why
		}
	}
	return ""
}

// privilegesOf returns the settings that make a workload privileged: those that weaken the isolation of its containers, and the
// logins of the whole cluster that they get.
func privilegesOf(key api.Key, spec api.Fields) []string {
	list := pod.Weakened(spec)
	if key.Namespace != api.DefaultNamespace {
		return list
	}

	for _, s := range clusterSettings {
		if logins := secret.Key(api.DefaultNamespace, s.name); len(pod.Effects(spec, logins, anyValue)) > 0 {
			list = append(list, "the logins of the whole cluster from "+logins.String())
		}
	}
	return list
}

func anyValue(string) bool { return true }

// earlierPrivilege reports a parent whose spec is harmless, but that has privileged children, or could get some.
func earlierPrivilege(c *peer.Core, w *Weakened, d *lifecycle.Draft, key api.Key) string {
	if table := c.Catalog().Table(key.Kind); table.Children == "" && !table.Custom {
		return ""
	}

	for _, o := range privilegedIn(c, w, d, key.Namespace) {
		if o.Fields.String(engine.FieldParent) == key.String() {
			return fmt.Sprintf("%s has the privileged %s", key, o.Key)
		}
	}
	if specs := privilegedRevisions(c, key); len(specs) > 0 && d.Live(key) != nil {
		return fmt.Sprintf("%s has had %s, which counts until it is deleted", key, strings.Join(privilegesOf(key, specs[0].Fields), ", "))
	}
	return ""
}

// privilegedRevisions returns an object as it was at each of its privileged revisions. A deployment goes back to the pods of an
// earlier revision without a change of its spec.
func privilegedRevisions(c *peer.Core, key api.Key) (list []*lifecycle.Object) {
	weakens := func(op crdt.Op) bool {
		return op.Kind == crdt.OpSet && len(privilegesOf(key, api.Fields{op.Path: op.Value})) > 0
	}
	for _, o := range c.Incarnations(key) {
		revs := o.Revs()
		first := slices.IndexFunc(revs, func(rev crdt.Rev) bool { return slices.ContainsFunc(rev.Ops, weakens) })
		if o.Deleted() || first < 0 {
			continue
		}

		reached := false
		for rev, version := range o.Versions() {
			reached = reached || rev.Change == revs[first].Change
			if !reached {
				continue
			}
			if spec := version.Spec(); len(privilegesOf(key, spec)) > 0 {
				list = append(list, &lifecycle.Object{Key: key, Fields: spec})
			}
		}
	}
	return list
}

// privilegedIn returns the privileged workloads of a namespace, with children, earlier revisions, and those that are being deleted.
func privilegedIn(c *peer.Core, w *Weakened, d *lifecycle.Draft, namespace string) (list []*lifecycle.Object) {
	examine := func(key api.Key) []*lifecycle.Object { return privilegedSpecs(c, d, key) }
	for _, k := range builtin() {
		if k.Table.HasContainers || k.Table.Children != "" {
			list = append(list, w.list(c, k.Table.Name, namespace, examine)...)
		}
	}
	return list
}

// privilegedSpecs returns a workload if it is privileged, and the privileged revisions of one that has children.
func privilegedSpecs(c *peer.Core, d *lifecycle.Draft, key api.Key) (list []*lifecycle.Object) {
	if o, exists := d.Cluster.Object(key); exists && len(privilegesOf(key, o.Fields)) > 0 {
		list = append(list, o)
	}
	if kinds.Catalog().Table(key.Kind).Children != "" {
		list = append(list, privilegedRevisions(c, key)...)
	}
	return list
}

// sharedWithPrivileged reports an object whose content a privileged container gets, and a pod that can write to such a volume.
func sharedWithPrivileged(c *peer.Core, w *Weakened, d *lifecycle.Draft, e lifecycle.Edited) string {
	var shared []api.Key
	if kinds.Catalog().Table(e.Key.Kind).HoldsValues || volume.Is(e.Key) {
		shared = append(shared, e.Key)
	}
	for _, need := range d.Needs(e.Key, e.After) {
		shared = append(shared, need.Key)
	}
	if len(shared) == 0 {
		return ""
	}

	for _, o := range privilegedIn(c, w, d, e.Key.Namespace) {
		needs := append(d.Needs(o.Key, o.Fields), pod.Mounted(o)...)
		for _, key := range shared {
			if uses(d, o.Key.Kind, o.Fields, key) || slices.ContainsFunc(needs, func(n lifecycle.Need) bool { return n.Key == key }) {
				return fmt.Sprintf("the privileged %s uses %s", o.Key, key)
			}
		}
	}
	return ""
}

// takesSecretOfPrivileged reports a spec that begins to use a secret of a privileged container. It could print the values, which
// its author may not reveal.
func takesSecretOfPrivileged(c *peer.Core, w *Weakened, d *lifecycle.Draft, e lifecycle.Edited) string {
	if !mayUseSecrets(d, e) {
		return ""
	}

	checked := map[api.Key]bool{}
	for _, o := range privilegedIn(c, w, d, e.Key.Namespace) {
		for _, use := range pod.SecretUses(o.Key.Namespace, o.Fields) {
			if checked[use.Secret] {
				continue
			}
			checked[use.Secret] = true

			if gets(d, e.Key, e.After, use.Secret) && !gets(d, e.Key, e.Before, use.Secret) {
				return fmt.Sprintf("the privileged %s uses %s, and %s would get its values", o.Key, use.Secret, e.Key)
			}
		}
	}
	return ""
}

// mayUseSecrets is a quick check that spares most edits of workloads the search for privileged ones.
func mayUseSecrets(d *lifecycle.Draft, e lifecycle.Edited) bool {
	if table := kinds.Catalog().Table(e.Key.Kind); !table.HasContainers && table.Children == "" {
		return d.Kinds[e.Key.Kind].Uses != nil
	}
	return len(pod.SecretUses(e.Key.Namespace, e.After)) > 0 || len(d.Needs(e.Key, e.After)) > 0
}

// uses reports whether a spec of a kind uses values of a config or a secret.
func uses(d *lifecycle.Draft, kind string, spec api.Fields, source api.Key) bool {
	effects := d.Kinds[kind].Uses
	return effects != nil && len(effects(spec, source, anyValue)) > 0
}

// gets is like uses, and also covers the volumes that the spec declares, whose backups have a secret.
func gets(d *lifecycle.Draft, key api.Key, spec api.Fields, source api.Key) bool {
	declares := func(n lifecycle.Need) bool { return uses(d, n.Key.Kind, n.Fields, source) }
	return uses(d, key.Kind, spec, source) || slices.ContainsFunc(d.Needs(key, spec), declares)
}

// IsSetting reports whether an object holds settings that all machines obey.
func IsSetting(key api.Key) bool { return editsSettings(key) != "" }

// editsSettings reports an object that holds settings of the cluster.
func editsSettings(key api.Key) string {
	for _, s := range clusterSettings {
		if key.Namespace == api.DefaultNamespace && key.Name == s.name && kinds.Catalog().Table(key.Kind).HoldsValues {
			return fmt.Sprintf("all machines %s with %s", s.purpose, key)
		}
	}
	return ""
}

// usesLogins reports a spec of any kind that would get the logins of the cluster's settings.
func usesLogins(d *lifecycle.Draft, e lifecycle.Edited) string {
	if e.Key.Namespace != api.DefaultNamespace {
		return ""
	}

	for _, s := range clusterSettings {
		if logins := secret.Key(api.DefaultNamespace, s.name); gets(d, e.Key, e.After, logins) {
			return fmt.Sprintf("%s uses %s, which has the logins of the whole cluster", e.Key, logins)
		}
	}
	return ""
}
