package rollback

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// A retry is a change set that follows an update which has never served. Its snapshots have data that the update may have migrated, and
// the specs before it don't work. So a rollback skips it and returns to the first attempt, unless it names the retry. Only the tags of
// its snapshots record this, since the log does not keep the states that it was judged by.

// NeverServed reports whether the change set of a point may have changed data, and no revision has served since.
type NeverServed func(*peer.Core, Point) bool

// IsRetry reports whether the point follows an update that has never served.
func (p Point) IsRetry() bool { return slices.ContainsFunc(p.Snapshots, Snapshot.isRetry) }

func (s Snapshot) isRetry() bool { return strings.HasSuffix(s.From, host.RetryTag) }

// of returns the point's snapshot of a volume.
func (p Point) of(key api.Key) (Snapshot, bool) {
	for _, s := range p.Snapshots {
		if s.Volume == key {
			return s, true
		}
	}
	return Snapshot{}, false
}

// retried returns the first attempt of the update that a change set with these plans retries for a volume, or "". One whose snapshot
// has expired does not count.
func retried(c *peer.Core, plans []peer.ObjectPlan, v volume.State, neverServed NeverServed) (set string) {
	points := Points(c)
	for i, p := range slices.Backward(points) {
		last, ok := p.of(v.Key)
		if !ok {
			continue
		}

		first := firstAttempt(points, i, anyPoint)
		snapshot, _ := first.of(v.Key)
		isKept := c.Cluster(nil).Now().Sub(snapshot.Time) < volume.Snapshots(v.Fields).MaxAge
		if !isKept || !strings.HasPrefix(last.From, host.FromSnapshot) {
			return ""
		}
		// The last retry may have changed only a neighbour of the failed workload, and that may work.
		if neverServed(c, p) || (p.IsRetry() && first.isRepeatedBy(c, plans) && neverServed(c, first)) {
			return snapshot.Set
		}
		return ""
	}
	return ""
}

// isRepeatedBy reports whether some plans change an object that the point has changed.
func (p Point) isRepeatedBy(c *peer.Core, plans []peer.ObjectPlan) bool {
	return slices.ContainsFunc(plans, func(plan peer.ObjectPlan) bool {
		return plan.Outcome.Result != "unchanged" && slices.ContainsFunc(c.Incarnations(plan.Outcome.Key), func(o *crdt.Object) bool {
			_, changed := p.changeOf(o)
			return changed
		})
	})
}

// withRetries returns one of the points, extended by its retries and by the snapshots of the volumes that only they concern.
func withRetries(points []Point, i int) Point {
	p := points[i]
	p.Snapshots = slices.Clone(p.Snapshots)
	for _, later := range points[i+1:] {
		var shared, further []Snapshot
		for _, s := range later.Snapshots {
			if _, ok := p.of(s.Volume); ok {
				shared = append(shared, s)
			} else {
				further = append(further, s)
			}
		}

		if len(shared) == 0 {
			continue
		}
		if !slices.ContainsFunc(shared, Snapshot.isRetry) {
			break
		}
		p.retries = append(p.retries, later.Set)
		p.Snapshots = append(p.Snapshots, further...)
	}

	slices.SortFunc(p.Snapshots, func(a, b Snapshot) int { return a.Volume.Compare(b.Volume) })
	return p
}

// firstAttempt returns the earliest wanted point that one of the points retries, or else that point. It includes the retries.
func firstAttempt(points []Point, i int, wanted func(Point) bool) Point {
	if points[i].IsRetry() {
		for j, earlier := range points[:i] {
			if p := withRetries(points, j); slices.Contains(p.retries, points[i].Set) && wanted(earlier) {
				return p
			}
		}
	}
	return withRetries(points, i)
}

func anyPoint(Point) bool { return true }

// CommandWithData returns the command that undoes a change set with its data, and the attempts that it retries, or "" unless someone
// has asked for its snapshots. Most failures need no rollback of the data, which would set the newer writes aside.
func CommandWithData(c *peer.Core, set string) string {
	points := Points(c)
	i := slices.IndexFunc(points, func(p Point) bool { return p.Set == set })
	if i < 0 || !slices.ContainsFunc(points[i].Snapshots, Snapshot.isRequested) {
		return ""
	}
	return "peer rollback " + firstAttempt(points, i, anyPoint).Set + " --with-data"
}

// retriesChange reports whether one of the point's retries has changed the spec of an incarnation.
func (p Point) retriesChange(o *crdt.Object) bool {
	return slices.ContainsFunc(o.Revs(), func(rev crdt.Rev) bool {
		return (rev.IsRev || rev.Deletes) && rev.Refused == "" && slices.Contains(p.retries, SetOf(rev))
	})
}
