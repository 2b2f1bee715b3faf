package rollback

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
)

// A new image may migrate data. So the histories of its volumes automatically get a snapshot first.

func choosesImage(path string) bool {
	return api.Match("spec.containers.*.image", path) || api.Match("spec.containers.*.refresh", path)
}

// MayGetTimed reports whether some edits may need timed snapshots. It is much quicker than a plan.
func MayGetTimed(c *peer.Core, edits []peer.Edit) bool {
	hasVolumes := map[string]bool{}
	for _, o := range c.Objects(volumeKind) {
		hasVolumes[o.Key.Namespace] = true
	}
	return slices.ContainsFunc(edits, func(e peer.Edit) bool {
		if !hasVolumes[e.Key.Namespace] || !IsWorkload(e.Key) {
			return false
		}
		o, exists := c.Cluster(nil).Object(e.Key)
		isNewImage := func(path string) bool { return choosesImage(path) && e.Fields[path] != o.Fields[path] }
		return exists && slices.ContainsFunc(e.Fields.Paths(), isNewImage)
	})
}

func (p *Plan) addTimed(c *peer.Core, plans []peer.ObjectPlan, neverServed NeverServed) {
	for _, plan := range plans {
		for _, v := range p.AtRisk(c, plan) {
			isOwn := v.Key.Namespace == plan.Outcome.Key.Namespace
			if isOwn && volume.History(v.Fields) > 0 && Busy(c, v) == "" && p.results[v.Key] != "deleted" {
				p.Takes = append(p.Takes, Take{Volume: v.Key, Machine: v.Home(), Retries: retried(c, plans, v, neverServed), Timed: true})
			}
		}
	}
	slices.SortFunc(p.Takes, func(a, b Take) int { return a.Volume.Compare(b.Volume) })
}

// WithoutTimed returns the plan without the timed snapshots of some volumes.
func (p Plan) WithoutTimed(isDropped func(api.Key) bool) Plan {
	var kept []Take
	for _, t := range p.Takes {
		if !t.Timed || !isDropped(t.Volume) {
			kept = append(kept, t)
		}
	}
	p.Takes = kept
	return p
}

// isRequested reports whether someone has asked for the snapshot.
func (s Snapshot) isRequested() bool {
	return !strings.HasPrefix(s.From, host.FromSnapshot+record.TimedTag)
}
