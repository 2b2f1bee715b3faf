package rollback

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// Point is a change set with snapshots: the cluster can return to the moment before it.
type Point struct {
	Set       string
	Snapshots []Snapshot // sorted by volume
	// Halts lists further workloads whose pods stop during a return to it.
	Halts []api.Key
	stamp uint64
	// retries has the change sets that a return to it undoes too; see [withRetries].
	retries []string
	// cancelled means that it is a restore that was ended before all its volumes had switched.
	cancelled bool
}

// IsRestore reports whether the change set is a rollback with data, so that a return to the point would undo that.
func (p Point) IsRestore() bool {
	return slices.ContainsFunc(p.Snapshots, func(s Snapshot) bool { return strings.HasPrefix(s.From, host.FromVersion) })
}

// Snapshot is the data of one volume at a point.
type Snapshot struct {
	Volume api.Key
	volume.Snapshot
	// Set is the change set that it was taken for: the point's, or one of its retries.
	Set string
}

// Points returns all points, oldest first. Their snapshots may have expired, and their volumes may have been deleted.
func Points(c *peer.Core) []Point {
	bySet := map[string]*Point{}
	for _, key := range c.Keys() {
		if volume.Is(key) {
			for _, o := range c.Incarnations(key) {
				addPoints(bySet, key, o)
			}
		}
	}

	var list []Point
	for _, p := range bySet {
		list = append(list, *p)
	}
	slices.SortFunc(list, func(a, b Point) int { return cmp.Or(cmp.Compare(a.stamp, b.stamp), cmp.Compare(a.Set, b.Set)) })
	return list
}

// addPoints adds the snapshots in the history of a volume.
func addPoints(bySet map[string]*Point, key api.Key, o *crdt.Object) {
	cancels := func(op crdt.Op) bool { return op.Path == volume.FieldRestore && op.Kind == crdt.OpUnset }
	var last *Point
	for _, rev := range o.Revs() {
		if last != nil && slices.ContainsFunc(rev.Ops, cancels) {
			last.cancelled = true
		}
		if snapshot, ok := snapshotIn(rev); ok {
			last = cmp.Or(bySet[SetOf(rev)], &Point{Set: SetOf(rev), stamp: rev.Stamp})
			last.Snapshots, bySet[last.Set] = append(last.Snapshots, Snapshot{key, snapshot, last.Set}), last
		}
	}
}

func snapshotIn(rev crdt.Rev) (volume.Snapshot, bool) {
	i := slices.IndexFunc(rev.Ops, func(op crdt.Op) bool { return op.Path == volume.FieldSnapshot })
	if i < 0 || rev.Refused != "" {
		return volume.Snapshot{}, false
	}
	return volume.ParseSnapshot(rev.Ops[i].Value)
}

// FindSet returns the point of a change set.
func FindSet(c *peer.Core, set string) (Point, *api.Error) {
	points := Points(c)
	for i, p := range points {
		if p.Set == set {
			return withRetries(points, i), nil
		}
	}
	const format = "change set %s took no snapshots, or does not exist; `peer history` marks those that took some"
	return Point{}, api.Errorf(api.NotFound, format, set)
}

// Find returns the last point that changed an object, or the first attempt that it retries. If to is not empty, the object had that
// revision before. A key with only a namespace stands for the volumes there, and takes no revision.
func Find(c *peer.Core, key api.Key, to string) (Point, *api.Error) {
	number, err := strconv.ParseUint(to, 10, 64)
	if to != "" && err != nil {
		return Point{}, api.Errorf(api.Invalid, "%q is not the number of a revision; `peer history %s` lists them", to, key)
	}

	if key.Kind == "" {
		return findIn(c, key.Namespace)
	}

	changes := func(p Point) bool {
		return slices.ContainsFunc(c.Incarnations(key), func(o *crdt.Object) bool {
			rev, ok := p.changeOf(o)
			return ok && (to == "" || numberOf(o, rev.Parents) == number)
		})
	}
	if p, found := findLast(c, changes); found {
		return p, nil
	}

	if to != "" {
		const format = "no snapshot was taken when revision %s of %s was replaced; `peer history %[2]s` shows which changes have snapshots"
		return Point{}, api.Errorf(api.NotFound, format, to, key)
	}
	return Point{}, api.Errorf(api.NotFound, "no change of %s took snapshots; `peer volume restore` continues from a backup", key)
}

// findIn returns the last point with a snapshot in a namespace.
func findIn(c *peer.Core, namespace string) (Point, *api.Error) {
	isThere := func(p Point) bool {
		return slices.ContainsFunc(p.Snapshots, func(s Snapshot) bool { return s.Volume.Namespace == namespace })
	}
	if p, found := findLast(c, isThere); found {
		return p, nil
	}
	const format = "no workload is called %s, and no change in a namespace of that name took snapshots; " +
		"write a workload of another namespace as NAMESPACE/NAME"
	return Point{}, api.Errorf(api.NotFound, format, namespace)
}

// findLast returns the last wanted point, or the first wanted attempt that it retries.
func findLast(c *peer.Core, wanted func(Point) bool) (Point, bool) {
	points := Points(c)
	for i, p := range slices.Backward(points) {
		if !p.cancelled && wanted(p) {
			return firstAttempt(points, i, wanted), true
		}
	}
	return Point{}, false
}

// changeOf returns the point's change of an object.
func (p Point) changeOf(o *crdt.Object) (crdt.Rev, bool) {
	for _, rev := range o.Revs() {
		if SetOf(rev) == p.Set && rev.Refused == "" {
			return rev, true
		}
	}
	return crdt.Rev{}, false
}
