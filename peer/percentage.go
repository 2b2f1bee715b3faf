package peer

import (
	"slices"

	"starling.dev/starling/api"
)

// withEndedPercentages sets the percentage to 100 in the edits that begin another rollout, unless they give one themselves. A percentage
// that was set before an object's first rollout belongs to that one.
func withEndedPercentages(c *Core, edits []Edit) []Edit {
	edits = slices.Clone(edits)
	for i, e := range edits {
		if e.Kind != EditApply && e.Kind != EditPatch {
			continue
		}
		o, exists := c.Cluster(nil).Object(e.Key)
		if !exists || o.Deleted || o.Revisions.Previous == 0 {
			continue
		}

		seen, _ := c.See(e.Key)
		rollout, current := seen.Kind.Rollout, api.Fields(seen.Folded.Values())
		isLimited := current.Has(rollout.Percent) && current.Int(rollout.Percent) < 100
		changesPods := func(d api.FieldDiff) bool { return rollout.Covers(d.Path) }
		if isLimited && !e.Fields.Has(rollout.Percent) && slices.ContainsFunc(editsOf(e, current), changesPods) {
			edits[i].Fields = e.Fields.Clone()
			edits[i].Fields[rollout.Percent] = api.Int(100)
		}
	}
	return edits
}
