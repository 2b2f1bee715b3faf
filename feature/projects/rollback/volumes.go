package rollback

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

const podKind = "Pod"

var volumeKind = volume.Key("", "").Kind

// IsWorkload reports whether a key names an object that stops its pods for a restore.
func IsWorkload(key api.Key) bool {
	_, known := kinds.Catalog().FieldOf(key.Kind, volume.FieldRestore)
	return known && !volume.Is(key)
}

// AnyAlways reports whether some volume asks for a snapshot before each update.
func AnyAlways(c *peer.Core) bool {
	return slices.ContainsFunc(c.Objects(volumeKind), func(o *lifecycle.Object) bool { return volume.Snapshots(o.Fields).Always })
}

// Volumes returns the volumes that get a snapshot before a change set with these plans, sorted by key. Unless asked is set, they
// are those with snapshots.always.
func Volumes(c *peer.Core, plans []peer.ObjectPlan, asked bool) (list []volume.State) {
	for _, p := range plans {
		if p.Outcome.Result == "unchanged" || (!asked && !isUpdate(p)) {
			continue
		}
		for _, v := range VolumesOf(c, p) {
			always := volume.Snapshots(v.Fields).Always && v.Key.Namespace == p.Outcome.Key.Namespace
			if asked || always {
				list = append(list, v)
			}
		}
	}

	list = slices.DeleteFunc(list, func(v volume.State) bool {
		return slices.ContainsFunc(plans, func(p peer.ObjectPlan) bool { return p.Outcome.Key == v.Key && p.Outcome.Result == "deleted" })
	})
	slices.SortFunc(list, func(a, b volume.State) int { return a.Key.Compare(b.Key) })
	return slices.CompactFunc(list, func(a, b volume.State) bool { return a.Key == b.Key })
}

// isUpdate reports whether a plan changes the containers of a workload. Scaling it, for one, does not.
func isUpdate(p peer.ObjectPlan) bool {
	return IsWorkload(p.Outcome.Key) && p.Outcome.Result != "deleted" &&
		slices.ContainsFunc(p.Diff, func(d api.FieldDiff) bool { return api.Below(d.Path, "spec.containers") })
}

// VolumesOf returns the volumes with data that a planned change may affect: those that its workloads use, before or after it, and
// those of all that they depend on.
func VolumesOf(c *peer.Core, p peer.ObjectPlan) (list []volume.State) {
	cluster := c.Cluster(nil)
	after := api.Fields{}
	if o, ok := cluster.Object(p.Outcome.Key); ok && !o.Deleted {
		after = o.Fields.Clone()
	}
	for _, d := range p.Diff {
		if after[d.Path] = d.New; d.New == "" {
			delete(after, d.Path)
		}
	}

	changes := func(path string) bool {
		return p.Outcome.Result == "deleted" || slices.ContainsFunc(p.Diff, func(d api.FieldDiff) bool { return d.Path == path })
	}
	workloads := WithDependencies(c, slices.Concat(Affected(c, p.Outcome.Key, changes), required(c, after)))
	mounted := pod.Volumes(p.Outcome.Key, after)
	for _, o := range c.Objects(volumeKind) {
		_, certain := users(c, o.Key)
		used := slices.ContainsFunc(certain, func(user api.Key) bool { return slices.Contains(workloads, user) }) ||
			slices.ContainsFunc(mounted, func(n lifecycle.Need) bool { return n.Key == o.Key })
		if v := volume.Of(o); used && !o.Deleted && v.Claim.Machine != "" {
			list = append(list, v)
		}
	}
	return list
}

// Affected returns the workloads that a change of an object changes: itself, or those that use its changed values. changes
// reports whether it concerns a field.
func Affected(c *peer.Core, key api.Key, changes func(path string) bool) (list []api.Key) {
	if IsWorkload(key) {
		return []api.Key{key}
	}
	if !c.Catalog().Table(key.Kind).HoldsValues {
		return nil
	}

	cluster := c.Cluster(nil)
	changed := func(name string) bool {
		return changes(api.Child("spec.values", name)) || changes(api.Child("spec.files", name))
	}
	for _, other := range c.Keys() {
		if other.Namespace != key.Namespace || !IsWorkload(other) {
			continue
		}
		o, ok := cluster.Object(other)
		if ok && !o.Deleted && len(pod.Effects(o.Fields, key, changed)) > 0 {
			list = append(list, workloadOf(c, o))
		}
	}
	return list
}

// WithDependencies adds the objects that some objects require, directly or through others.
func WithDependencies(c *peer.Core, keys []api.Key) []api.Key {
	cluster := c.Cluster(nil)
	for i := 0; i < len(keys); i++ {
		o, ok := cluster.Object(keys[i])
		if !ok || o.Deleted {
			continue
		}
		for _, key := range required(c, o.Fields) {
			if !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

func required(c *peer.Core, f api.Fields) (keys []api.Key) {
	for _, name := range pod.Required(f) {
		if key, err := c.Catalog().ParseKey(name); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// users returns the workloads that use a volume, and those of them whose use does not rest on a member's word. It leaves out pods
// that have ended, since they would run again after a restore.
func users(c *peer.Core, key api.Key) (all, certain []api.Key) {
	cluster := c.Cluster(nil)
	for _, o := range cluster.Users(key) {
		if pod.Finished(o, cluster) && c.Catalog().Table(o.Key.Kind).HasContainers {
			continue
		}
		all = append(all, workloadOf(c, o))
		if !pod.MountIsHearsay(o, key) {
			certain = append(certain, workloadOf(c, o))
		}
	}
	return all, certain
}

// workloadOf returns the parent of a pod if that is a workload, and otherwise the object itself.
func workloadOf(c *peer.Core, o *lifecycle.Object) api.Key {
	parent, err := c.Catalog().KeyFromString(o.Fields.String(engine.FieldParent))
	if err == nil && IsWorkload(parent) {
		return parent
	}
	return o.Key
}

// Mark returns the edit that records a snapshot. It belongs in the change set that the snapshot was taken for.
func Mark(key api.Key, s volume.Snapshot) peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{volume.FieldSnapshot: s.Value()}}
}

// Busy returns why a volume can neither get a snapshot nor continue from one now, or "".
func Busy(c *peer.Core, v volume.State) string {
	_, restoring := v.Restoring()
	switch {
	case restoring || v.Request.From != "":
		return "its data is being replaced"
	case !c.Cluster(nil).Member(v.Home()).Alive:
		return "its machine " + v.Home() + " is silent"
	case !v.Held() || v.Target() != v.Home() || (v.Request.Machine != "" && v.Request.Machine != v.Home()):
		return "it is moving"
	case v.Sync != v.Claim.Sync:
		return "sync is being turned on or off"
	}
	return ""
}
