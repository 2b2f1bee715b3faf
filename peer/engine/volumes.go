package engine

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// storageStep is the step that creates a pod's volumes. The executor of its result holds them.
const storageStep = "storage"

// VolumesOf implements [podkind.Keeper].
func (v *view) VolumesOf(pod api.Key) (machine string, volumes []string, dropped map[string]string) {
	at := v.e.lastVolumes(crdt.Ref(pod))
	return at.machine, at.volumes, at.dropped
}

// placedVolumes describes the volumes of one incarnation of a pod.
type placedVolumes struct {
	pod     crdt.ID
	machine string
	volumes []string
	dropped map[string]string // the machines of volumes that an edit removed
	since   time.Time         // when the machine created or released them
}

func (p placedVolumes) exist() bool { return len(p.volumes)+len(p.dropped) > 0 }

// lastVolumes returns the volumes of a pod, or else the latest ones of their owner.
func (e *judge) lastVolumes(ref crdt.Ref) (last placedVolumes) {
	if now, ok := e.Live(ref); ok {
		if at := e.volumesOf(now); at.exist() {
			return at
		}
	}
	for _, o := range e.sameOwner(ref) {
		if at := e.volumesOf(o); at.exist() && !at.since.Before(last.since) {
			last = at
		}
	}
	return last
}

// volumesOf returns the volumes of one incarnation of a pod; none if they are gone or their
// machine was removed.
func (e *judge) volumesOf(o *crdt.Object) (at placedVolumes) {
	r, ok := o.Register(storageStep)
	m, member := e.turn.Trust.Known.Heir(r.Executor)
	if !ok || !member {
		return at
	}
	at.pod, at.machine, at.since = o.ID(), m.Name, fromMillis(max(r.Started, r.Finished))
	if lifecycle.Phase(r.Phase) != lifecycle.PhaseUndone {
		at.volumes = api.Fields(r.Outputs).Keys("status.volumes")
	} else if e.turn.Now.Sub(at.since) < podkind.VolumesKept || e.hadParent(o, podkind.VolumesKept) {
		at.volumes = volumeNames(o)
	} else {
		return at
	}
	placed, _ := o.Register("schedule")
	at.dropped = api.Fields(placed.Outputs).Map("status.dropped")
	return at
}

// volumeNames returns the volumes of all revisions of a pod, since an edit deletes no data.
func volumeNames(o *crdt.Object) []string {
	paths := api.Fields{}
	for _, rev := range o.Revs() {
		for _, op := range rev.Ops {
			paths[op.Path] = ""
		}
	}
	return paths.Keys("spec.volumes")
}

// hadParent reports whether a pod's parent exists, or was deleted within the given time.
func (e *judge) hadParent(o *crdt.Object, within time.Duration) bool {
	key, err := kinds.Catalog().KeyFromString(api.Fields(o.Values()).String(FieldParent))
	parent, known := e.replica.State().Object(crdt.Ref(key))
	recent := func(r crdt.Rev) bool { return e.turn.Now.Sub(fromMillis(crdt.Millis(r.HLC))).Abs() < within }
	return err == nil && known && (!parent.Deleted() || slices.ContainsFunc(parent.Revs(), recent))
}

// locatesVolumes reports whether a deleted pod is the last record of where its parent's volumes are.
func (e *judge) locatesVolumes(o *crdt.Object) bool {
	return e.volumesOf(o).exist() && e.hadParent(o, podkind.VolumesKept) && e.lastVolumes(o.Ref()).pod == o.ID()
}

// IdleVolumes describes the volumes of a pod that a deployment removed when it was stopped or scaled down.
type IdleVolumes struct{ PodID, Parent, Owner, Machine string }

// IdleVolumes returns the volumes that wait for the next pod of a deployment, in no order.
func (q Queries) IdleVolumes() (list []IdleVolumes) {
	for ref, t := range q.e.objects { // the order has no effect
		if !t.gone || t.parent == "" {
			continue
		}
		for _, o := range q.e.replica.State().Incarnations(ref) {
			if at := q.e.volumesOf(o); len(at.volumes) > 0 && q.e.hadParent(o, 0) && q.e.locatesVolumes(o) {
				list = append(list, IdleVolumes{ShortID(o), t.parent, podkind.VolumeOwner(api.Key(ref), o.Values()), at.machine})
			}
		}
	}
	return list
}

// sameOwner returns all incarnations of the pods whose volumes have the same owner as this pod's.
func (e *judge) sameOwner(ref crdt.Ref) []*crdt.Object {
	lives := e.replica.State().Incarnations(ref)
	t := e.objects[ref]
	if t == nil || t.parent == "" {
		return lives
	}
	owner := podkind.VolumeOwner(api.Key(ref), t.snap().Fields)
	slot := ref.Name[strings.LastIndexByte(ref.Name, '-')+1:]
	for _, other := range e.children.sorted(t.parent) {
		if other != t && other.life != 0 && strings.HasSuffix(other.ref.Name, slot) && podkind.VolumeOwner(api.Key(other.ref), other.snap().Fields) == owner {
			lives = slices.Concat(lives, e.replica.State().Incarnations(other.ref))
		}
	}
	return lives
}
