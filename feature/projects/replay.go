package projects

import (
	"bytes"
	"cmp"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
)

// replay returns the edit that gives an object the spec that it would have without some of its changes. That may be a deletion.
func replay(c *peer.Core, key api.Key, skips func(crdt.Rev) bool) peer.Edit {
	edit := peer.Edit{Kind: peer.EditDelete, Key: key, Undo: true}
	var latest uint64
	for _, l := range lineages(c, key) {
		revs := l.inForce(skips)
		if len(revs) > 0 && revs[len(revs)-1].Stamp >= latest {
			latest = revs[len(revs)-1].Stamp
			edit.Kind, edit.Fields = peer.EditApply, specAfter(revs)
		}
	}
	return edit
}

// lineage holds the effective changes that follow from one creation of an object, in order, and beginning with it.
type lineage []crdt.Rev

func lineages(c *peer.Core, key api.Key) (all []lineage) {
	for _, o := range c.Incarnations(key) {
		revs := slices.DeleteFunc(o.Revs(), func(rev crdt.Rev) bool { return rev.Refused != "" })
		if len(revs) == 0 {
			continue
		}

		i := slices.IndexFunc(all, func(l lineage) bool { return l[0].Change == revs[0].Change })
		if i < 0 {
			all = append(all, revs)
			continue
		}
		all[i] = append(all[i], revs...) // an edit has survived a deletion
		slices.SortFunc(all[i], compareRevs)
	}
	return all
}

func compareRevs(a, b crdt.Rev) int {
	return cmp.Or(cmp.Compare(a.Stamp, b.Stamp), bytes.Compare(a.Change[:], b.Change[:]))
}

// inForce returns the revisions that make the spec, or none if the object would not exist. As in the fold, an edit survives a deletion
// that did not know it.
func (l lineage) inForce(skips func(crdt.Rev) bool) (revs []crdt.Rev) {
	if skips(l[0]) {
		return nil
	}

	deleted := l.past(func(rev crdt.Rev) bool { return rev.Deletes && !skips(rev) })
	alive := l.past(func(rev crdt.Rev) bool { return rev.IsRev && !skips(rev) && !deleted[rev.Change] })
	for _, rev := range l {
		if alive[rev.Change] && !skips(rev) {
			revs = append(revs, rev)
		}
	}
	return revs
}

// past returns some changes, and all that they build on.
func (l lineage) past(selects func(crdt.Rev) bool) map[crdt.ID]bool {
	past := map[crdt.ID]bool{}
	for _, rev := range slices.Backward(l) {
		if !past[rev.Change] && !selects(rev) {
			continue
		}
		past[rev.Change] = true
		for _, parent := range rev.Parents {
			past[parent] = true
		}
	}
	return past
}

func specAfter(revs []crdt.Rev) api.Fields {
	spec := api.Fields{}
	for _, rev := range revs {
		for _, op := range rev.Ops {
			switch {
			case !api.Below(op.Path, "spec"):
			case op.Kind == crdt.OpSet:
				spec[op.Path] = op.Value
			case op.Kind == crdt.OpUnset:
				delete(spec, op.Path)
			}
		}
	}
	return spec
}
