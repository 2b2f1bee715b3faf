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
	specs := []api.Fields{e.After}
	if old, exists := d.Cluster.Object(e.Key); exists { // also a deleted one: its containers run until the deletion is done
		specs = append(specs, old.Fields)
	}
	for _, spec := range specs {
		if weak := pod.Weakened(spec); len(weak) > 0 {
			return fmt.Sprintf("%s has %s", e.Key, strings.Join(weak, ", "))
		}
	}

	if why := cmp.Or(earlierPrivilege(c, w, d, e.Key), sharedWithPrivileged(c, w, d, e)); why != "" {
		return why
	}
	if why := reachesSettings(d, e); why != "" {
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
		return fmt.Sprintf("%s has had %s, which counts until it is deleted", key, strings.Join(pod.Weakened(specs[0].Fields), ", "))
	}
	return ""
}

// privilegedRevisions returns an object as it was at each of its privileged revisions. A deployment goes back to the pods of an
// earlier revision without a change of its spec.
func privilegedRevisions(c *peer.Core, key api.Key) (list []*lifecycle.Object) {
	weakens := func(op crdt.Op) bool {
		return op.Kind == crdt.OpSet && len(pod.Weakened(api.Fields{op.Path: op.Value})) > 0
	}
	for _, o := range c.Incarnations(key) {
		revs := o.Revs()
		first := slices.IndexFunc(revs, func(rev crdt.Rev) bool { return slices.ContainsFunc(rev.Ops, weakens) })
		if o.Deleted() || first < 0 {
			continue
		}

		for _, rev := range revs[first:] {
			if spec, err := o.SpecAt(rev.Change); err == nil && len(pod.Weakened(spec)) > 0 { // a refused change has no spec
				list = append(list, &lifecycle.Object{Key: key, Fields: spec})
			}
		}
	}
	return list
}

// privilegedIn returns the workloads of a namespace whose isolation is weakened, with children, earlier revisions, and those that
// are being deleted.
func privilegedIn(c *peer.Core, w *Weakened, d *lifecycle.Draft, namespace string) (list []*lifecycle.Object) {
	for _, k := range builtin() {
		if k.Table.Children == "" {
			if k.Table.HasContainers {
				list = append(list, w.list(c, k.Table.Name, namespace)...)
			}
			continue
		}

		for _, o := range d.Cluster.Objects(k.Table.Name) {
			if o.Key.Namespace != namespace {
				continue
			}
			if len(pod.Weakened(o.Fields)) > 0 {
				list = append(list, o)
			}
			list = append(list, privilegedRevisions(c, o.Key)...)
		}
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

// uses reports whether a spec of a kind uses values of a config or a secret.
func uses(d *lifecycle.Draft, kind string, spec api.Fields, source api.Key) bool {
	effects := d.Kinds[kind].Uses
	return effects != nil && len(effects(spec, source, func(string) bool { return true })) > 0
}

// reachesSettings reports an edit of the cluster's settings, or a spec that would get their logins.
func reachesSettings(d *lifecycle.Draft, e lifecycle.Edited) string {
	if e.Key.Namespace != api.DefaultNamespace {
		return ""
	}

	for _, s := range clusterSettings {
		if e.Key.Name == s.name && kinds.Catalog().Table(e.Key.Kind).HoldsValues {
			return fmt.Sprintf("all machines %s with %s", s.purpose, e.Key)
		}
		if logins := secret.Key(api.DefaultNamespace, s.name); uses(d, e.Key.Kind, e.After, logins) {
			return fmt.Sprintf("%s uses %s, which has the logins of the whole cluster", e.Key, logins)
		}
	}
	return ""
}
