package migrate

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/migrate/legacy"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/engine"
)

// dataName names migrated data in its volume's directory. Data without a record counts as set aside, until the request
// of its Volume makes it the home.
const dataName = "format1"

// oldVolume is a directory of an old pod, which becomes a Volume.
type oldVolume struct {
	key  api.Key
	spec api.Fields
	// home is the machine that gets the Volume: the one that had the pod, even if it was removed, or else the lead.
	home string
	// located means that the log shows the pod's directories on home, and that home is still a member.
	located bool
	// podID and name locate the old directory. They are empty for a slot without a pod.
	podID, name string
}

// fields returns the fields of the Volume, with the request that gives it its data. It never asks for an empty volume:
// the lead may lack changes, so it can't know that there is no data. Without data, the volume waits for a person.
func (v oldVolume) fields() api.Fields {
	f := v.spec.Clone()
	f[volume.FieldRequest] = volume.State{}.Ask(volume.Request{Machine: v.home, From: dataName})
	return f
}

// volumes returns the volumes of all pods, and those of the deployments' slots that have no pod.
func (c *cluster) volumes() ([]oldVolume, error) {
	var all []oldVolume
	for _, o := range c.live("Pod") {
		all = append(all, c.volumesOf(o)...)
	}
	for _, o := range c.live(legacy.PinnedDeployment) {
		key, fields := translate(o.Ref(), o.Values())
		for _, need := range deployment.Kind().Needs(key, fields) {
			hasPod := slices.ContainsFunc(all, func(v oldVolume) bool {
				return v.key == need.Key && v.spec[volume.FieldOwner] == need.Fields[volume.FieldOwner]
			})
			if !hasPod {
				all = append(all, oldVolume{key: need.Key, spec: need.Fields, home: c.members.lead().name})
			}
		}
	}

	owners := map[api.Key]string{}
	for _, v := range all {
		owner := v.spec.String(volume.FieldOwner)
		if other, taken := owners[v.key]; taken {
			return nil, fmt.Errorf("volumes of %s and %s would both become %s; with the old program, copy one to a volume of another name",
				other, owner, v.key)
		}
		owners[v.key] = owner
	}
	return all, nil
}

// live returns the objects of a kind that exist.
func (c *cluster) live(kind string) []*crdt.Object {
	return slices.DeleteFunc(c.state.Objects(kind), func(o *crdt.Object) bool { return o.Deleted() || !o.HoldsName() })
}

// volumesOf returns the volumes of a pod.
func (c *cluster) volumesOf(o *crdt.Object) (list []oldVolume) {
	key, fields := translate(o.Ref(), o.Values())
	parentID := fields.String(fieldParentID)
	if o.Creator() == pinnedAuthor {
		parent := crdt.Ref{Kind: legacy.PinnedDeployment, Namespace: key.Namespace, Name: path.Base(fields.String(engine.FieldParent))}
		if p, ok := c.state.Object(parent); !ok || p.Deleted() || engine.ShortID(p) != parentID {
			return nil // it was about to be deleted
		}
		key = podset.Key(api.Key(parent), parentID, fields["spec.parent.slot"])
	} else {
		delete(fields, fieldParentID) // the pod keeps its name, in which the parent's new ID does not occur
	}

	storage, stored := o.Register(stepStorage)
	home := c.members.byID(storage.Executor)
	needs := pod.Volumes(key, fields)
	for i, name := range fields.Keys("spec.volumes") {
		v := oldVolume{key: needs[i].Key, spec: needs[i].Fields, home: c.members.lead().name, podID: engine.ShortID(o), name: name}
		if stored && home != nil {
			v.home, v.located = home.name, !home.removed
		}
		list = append(list, v)
	}
	return list
}

// copyVolumes copies the data of a machine's volumes into a new data directory.
func copyVolumes(ctx context.Context, cfg Config, machine string, volumes []oldVolume, dir string) error {
	if err := os.Mkdir(filepath.Join(dir, volumesDir), 0o700); err != nil {
		return err
	}

	left, _ := filepath.Glob(filepath.Join(cfg.Dir, volumesDir, "*", "*", "*")) // the pattern is valid
	for _, v := range volumes {
		from := v.source(cfg.Dir, machine)
		if from == "" {
			if v.home == machine || (!v.located && !cfg.Joining) {
				cfg.Logger.Warn("the data of a volume was not found, so its pod will wait; once all machines have joined, "+
					"see `peer volume ls` and `peer volume recover`", "volume", v.key.String(), "machine", v.home)
			}
			continue
		}
		left = slices.DeleteFunc(left, func(other string) bool { return other == from })

		cfg.Logger.Info("copying the data of a volume", "volume", v.key.String(), "from", from)
		to := filepath.Join(dir, volumesDir, v.key.Namespace+"."+v.key.Name, dataName, "fs", "data")
		if err := copyTree(ctx, from, to); err != nil {
			return fmt.Errorf("copy the data of %s: %w", v.key, err)
		}
	}

	for _, unused := range left {
		name, _ := filepath.Rel(cfg.Dir, unused) // it is below the directory
		cfg.Logger.Warn("no pod uses this data, so it only stays in the old directory", "dir", filepath.Join(cfg.Dir, Aside, name))
	}
	return nil
}

// source returns the old directory that a machine copies for a volume, or "" if it has none. A directory in use is
// copied wherever the log shows the pod, since the lead's log may differ. A released one may be stale, and counts only at home.
func (v oldVolume) source(dir, machine string) string {
	if v.podID == "" {
		return ""
	}

	kept, released := filepath.Join(dir, keptDir, v.podID, v.name), filepath.Join(dir, releasedDir, v.podID, v.name)
	switch {
	case exists(kept):
		return kept
	case v.located && v.home == machine && exists(released):
		return released
	}
	return ""
}
