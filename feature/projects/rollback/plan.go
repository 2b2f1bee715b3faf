package rollback

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
)

// Plan holds the snapshots that a change set needs first. The zero value has none.
type Plan struct {
	Takes []Take // sorted by volume
	// Heads holds the base of each edit, so that the write fails if an object has changed while the snapshots were taken.
	Heads    map[api.Key]crdt.ID
	Warnings []string
	// results has the outcome that each edited object would have without a mark.
	results map[api.Key]string
}

// Take is a snapshot that is yet to be taken.
type Take struct {
	Volume api.Key
	// Machine is the volume's home.
	Machine string
	// Busy says why it can't be taken now, if that is so.
	Busy string
	// Retries is the change set of the first attempt, if this is for a retry.
	Retries string
	// Timed means that it is automatic. It goes into the volume's history, and the change set does without it if it fails.
	Timed bool
}

// Tag returns the tag of the snapshot, given that of its change set. An estimate has none.
func (t Take) Tag(ofSet string) string {
	if ofSet == "" {
		return ""
	}
	if t.Timed {
		ofSet = record.TimedTag + ofSet
	}
	if t.Retries != "" {
		ofSet += host.RetryTag
	}
	return ofSet
}

// Mark returns the edit that records the snapshot, which has a tag and is current at a time.
func (t Take) Mark(tag string, at time.Time) peer.Edit {
	data := volume.Request{Machine: t.Machine, From: host.FromSnapshot + t.Tag(tag)}
	return Mark(t.Volume, volume.Snapshot{Request: data, Time: at})
}

// NewPlan returns the snapshots for a change set with these plans. Unless asked is set, it needs only those of snapshots.always.
// The other volumes that a new image may change get timed ones.
func NewPlan(c *peer.Core, plans []peer.ObjectPlan, asked bool, neverServed NeverServed) Plan {
	p := Plan{Heads: map[api.Key]crdt.ID{}, results: map[api.Key]string{}}
	for _, plan := range plans {
		p.results[plan.Outcome.Key] = plan.Outcome.Result
	}
	if asked || AnyAlways(c) {
		p.addNeeded(c, plans, asked, neverServed)
	}
	if level.Behind(c.Cluster(nil), level.History) == "" {
		p.addTimed(c, plans, neverServed)
	}
	return p
}

func (p *Plan) addNeeded(c *peer.Core, plans []peer.ObjectPlan, asked bool, neverServed NeverServed) {
	var failed string
	for _, v := range Volumes(c, plans, asked) {
		take := Take{Volume: v.Key, Machine: v.Home(), Busy: Busy(c, v), Retries: retried(c, plans, v, neverServed)}
		p.Takes = append(p.Takes, take)
		failed = cmp.Or(failed, take.Retries)
		p.Heads[v.Key] = headOf(c, v.Key)
		if v.Live {
			p.Warnings = append(p.Warnings, v.Key.String()+" has snapshot: false, so its files are copied while they change")
		}
	}
	for _, plan := range plans {
		key := plan.Outcome.Key
		if len(p.Takes) > 0 && IsWorkload(key) {
			p.Heads[key] = headOf(c, key)
			if failed == "" {
				p.Warnings = append(p.Warnings, unfinishedRollout(c, plan)...)
			}
		}
	}
	if failed != "" {
		p.Warnings = append(p.Warnings, "change set "+failed+" has not worked, so a rollback with data returns to before that")
	}

	changes := slices.ContainsFunc(plans, func(p peer.ObjectPlan) bool { return p.Outcome.Result == "changed" })
	if asked && len(p.Takes) == 0 && changes {
		p.Warnings = []string{"no snapshot is taken, since no changed workload has a volume with data, or depends on one that has; " +
			"name a program's database in its dependsOn"}
	}
}

// unfinishedRollout warns if a rollback would return to a revision that a deployment's pods don't run, as after a failed trial.
func unfinishedRollout(c *peer.Core, plan peer.ObjectPlan) []string {
	o, ok := c.Cluster(nil).Object(plan.Outcome.Key)
	if !ok || plan.Outcome.Result != "changed" {
		return nil
	}
	status := o.Status()
	if !status.Has("status.previous") || status.Int("status.updated") >= status.Int("status.replicas") {
		return nil
	}

	const format = "not all pods of %s run its revision %d, but a rollback with data would give that to all; " +
		"the others run revision %d"
	return []string{fmt.Sprintf(format, o.Key, status.Int("status.newest"), status.Int("status.previous"))}
}

// headOf returns one of the latest changes of an object, or zero if that does not exist.
func headOf(c *peer.Core, key api.Key) (head crdt.ID) {
	if seen, ok := c.See(key); ok && seen.Folded != nil && !seen.Folded.Deleted() {
		head = seen.Folded.Heads()[0]
	}
	return head
}

// Marks returns the edits that will record the snapshots, with made-up values.
func (p Plan) Marks() (edits []peer.Edit) {
	for _, t := range p.Takes {
		edits = append(edits, Mark(t.Volume, volume.Snapshot{}))
	}
	return edits
}

// Edits returns the whole change set: the marks of its snapshots, and then its own edits. Those without a base get their head.
func (p Plan) Edits(marks, own []peer.Edit) []peer.Edit {
	edits := slices.Concat(marks, own)
	for i, e := range edits {
		edits[i].Base = cmp.Or(e.Base, p.Heads[e.Key])
	}
	return edits
}

func (p Plan) takes(key api.Key) bool {
	return slices.ContainsFunc(p.Takes, func(t Take) bool { return t.Volume == key })
}

// Result returns the outcome of an edit as people should see it, to whom a mark is no change. It is "" if there is only a mark.
func (p Plan) Result(key api.Key, written string) string {
	if p.takes(key) {
		return p.results[key]
	}
	return written
}

// AtRisk returns the volumes without a snapshot whose data may change because a plan gives a workload a new image.
func (p Plan) AtRisk(c *peer.Core, of peer.ObjectPlan) (list []volume.State) {
	newImage := func(d api.FieldDiff) bool { return choosesImage(d.Path) }
	if of.Outcome.Result != "changed" || !IsWorkload(of.Outcome.Key) || !slices.ContainsFunc(of.Diff, newImage) {
		return nil
	}

	for _, v := range VolumesOf(c, of) {
		if !p.takes(v.Key) {
			list = append(list, v)
		}
	}
	return list
}
