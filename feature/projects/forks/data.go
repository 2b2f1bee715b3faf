package forks

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// chooseData drafts the copies of the source's volumes. An existing fork gets them only in a refresh, and for the volumes that it has.
func (d *draft) chooseData(c *peer.Core, req *apiv1.ForkRequest, source project) *api.Error {
	keepsData, fromBackup := d.existed && !req.GetRefresh(), req.GetData() == apiv1.ForkData_FORK_DATA_BACKUPS
	if keepsData && (fromBackup || req.GetBeforeMs() != 0) { // a drill must not pass without a restore
		return api.Errorf(api.AlreadyExists, "%s exists, and has its data; nothing was changed. Add --refresh to replace that", d.settings.Name)
	}
	if behind := level.Behind(c.Cluster(nil), level.History); behind != "" && req.GetBeforeMs() != 0 && !fromBackup {
		return api.Errorf(api.Invalid, "the peer of %s knows no history of volumes; upgrade it, or add --from-backup", behind)
	}
	if keepsData || req.GetData() == apiv1.ForkData_FORK_DATA_EMPTY {
		return nil
	}

	d.earlier = map[api.Key]earlierState{}
	for _, v := range source.volumes(c) {
		take := rollback.Take{Volume: v.Key, Machine: v.Home()}
		switch {
		case d.existed && confine.Written(c, d.own(v.Key)) == nil:
			continue
		case fromBackup && !v.Fields.Has("spec.backup.to"):
			d.notes = append(d.notes, fmt.Sprintf("%s has no backups, so %s is empty", v.Key, d.own(v.Key)))
			continue
		case req.GetBeforeMs() != 0:
			d.earlier[v.Key] = earlierStateOf(c, v, source)
		case fromBackup && !c.Cluster(nil).Member(take.Machine).Alive:
			take.Machine = cmp.Or(machineFor(c, d.settings.Source), take.Machine)
		case fromBackup:
		case v.Claim.Machine == "": // it has never had data
			continue
		default:
			take.Busy = rollback.Busy(c, v)
		}
		d.takes = append(d.takes, take)
	}

	for _, v := range volumesIn(c, d.settings.Name) {
		if confine.Written(c, volume.Key(d.settings.Source, v.Key.Name)) == nil {
			d.notes = append(d.notes, fmt.Sprintf("%s is emptied, since %s has no such volume", v.Key, d.settings.Source))
		}
	}
	if fromBackup && len(d.takes) == 0 {
		return api.Errorf(api.NotFound, "no volume of %s has backups; see `peer explain volume.spec.backup`", d.settings.Source)
	}
	return nil
}

// machineFor returns a reachable machine that may have the data of a namespace, or "". It prefers this one.
func machineFor(c *peer.Core, namespace string) string {
	cluster, allowed := c.Cluster(nil), selector.Of(c.Cluster(nil), namespace)
	names := []string{c.Self().Name}
	for _, o := range cluster.Objects("Machine") {
		names = append(names, o.Key.Name)
	}
	for _, name := range names {
		if cluster.Member(name).Alive && allowed.Allows(cluster, name) {
			return name
		}
	}
	return ""
}

// volumes returns the project's volumes as they are now. One that was deleted has only its key.
func (p project) volumes(c *peer.Core) (list []volume.State) {
	for _, key := range p.keys() {
		if !volume.Is(key) {
			continue
		}
		v := volume.State{Volume: host.Volume{Key: key}}
		if o, exists := c.Cluster(nil).Object(key); exists && !o.Deleted {
			v = volume.Of(o)
		}
		list = append(list, v)
	}
	return list
}

func volumesIn(c *peer.Core, namespace string) (list []volume.State) {
	for _, o := range confine.Objects(c, namespace) {
		if volume.Is(o.Key) {
			list = append(list, volume.Of(o))
		}
	}
	return list
}

// dataOf returns the copies that some marks record, by the volumes of a fork.
func dataOf(marks []peer.Edit, fork string) map[api.Key]volume.Request {
	data := map[api.Key]volume.Request{}
	for _, mark := range marks {
		copied, _ := volume.ParseSnapshot(mark.Fields[volume.FieldSnapshot]) // it was just written
		data[volume.Key(fork, mark.Key.Name)] = copied.Request
	}
	return data
}

// withData returns the edits of a draft, with those that make the fork's volumes continue from their copies.
func (f Forker) withData(ctx context.Context, d draft, req *apiv1.ForkRequest, data map[api.Key]volume.Request) ([]peer.Edit, error) {
	if !d.existed {
		return withFirstData(d.edits, data), nil
	}
	if !req.GetRefresh() {
		return d.edits, nil
	}

	var edits []peer.Edit
	err := f.Read(ctx, func(c *peer.Core) *api.Error {
		point := pointOf(volumesIn(c, d.settings.Name), data)
		point.Halts = slices.DeleteFunc(keysOf(c, d.settings.Name), func(key api.Key) bool { return !rollback.IsWorkload(key) })
		restore, fault := rollback.WithData(c, point, rand.Text(), c.Cluster(nil).Now())
		edits = merged(restore.Edits, d.edits)
		return fault
	})
	return edits, err
}

// withFirstData gives the edits of new volumes their data. It puts those right after the Namespace, so that the core places the empty
// volumes beside them.
func withFirstData(edits []peer.Edit, data map[api.Key]volume.Request) []peer.Edit {
	var first, rest []peer.Edit
	for _, e := range edits {
		e.FirstData = data[e.Key]
		if e.FirstData.From != "" || e.Key.Namespace == "" {
			first = append(first, e)
		} else {
			rest = append(rest, e)
		}
	}
	return append(first, rest...)
}

// pointOf returns a point without specs, to which the volumes of a fork can return. Those without a copy are emptied, since they would
// not fit the others.
func pointOf(volumes []volume.State, data map[api.Key]volume.Request) (p rollback.Point) {
	for _, v := range volumes {
		from, copied := data[v.Key]
		if !copied {
			from = volume.Request{Machine: v.Home(), From: host.FromEmpty}
		}
		p.Snapshots = append(p.Snapshots, rollback.Snapshot{Volume: v.Key, Snapshot: volume.Snapshot{Request: from}})
	}
	return p
}

// merged returns the patches of a restore and other edits as one change set, which has one edit for each object.
func merged(restore, others []peer.Edit) []peer.Edit {
	for _, e := range others {
		i := slices.IndexFunc(restore, func(patch peer.Edit) bool { return patch.Key == e.Key })
		if i < 0 {
			restore = append(restore, e)
			continue
		}
		maps.Copy(e.Fields, restore[i].Fields)
		restore[i] = e
	}
	return restore
}
