package registry

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// Revisions returns the revisions between which an object rolls out, according to its history. They
// continue from those of an earlier snapshot, which may be nil.
func (k *Compiled) Revisions(o, before *crdt.Object, last lifecycle.Revisions) lifecycle.Revisions {
	if k.Rollout == nil {
		return last
	}
	if before != nil {
		if added, ok := o.RevsSince(before); ok {
			return k.Continue(last, before.Values(), added...)
		}
	}
	return k.Continue(lifecycle.Revisions{}, nil, o.Revs()...)
}

// maxOlder limits how many failed revisions in a row a rollout can go back over.
const maxOlder = 8

// Continue returns the revisions after further entries of a history. Before these, the object had the given fields.
// Edits that were made concurrently count in the order of the history, as if each had replaced the
// one before it.
func (k *Compiled) Continue(r lifecycle.Revisions, fields api.Fields, revs ...crdt.Rev) lifecycle.Revisions {
	rollout := k.Rollout
	if rollout == nil {
		return r
	}
	fields = fields.Clone()
	for _, rev := range revs {
		if rev.Refused != "" || rev.Deletes {
			continue
		}
		changes := func(op crdt.Op) bool { return fields[op.Path] != op.Value && rollout.Covers(op.Path) }
		if slices.ContainsFunc(rev.Ops, changes) {
			if r.Everywhere {
				if r.Previous > 0 {
					r.Older = append([]lifecycle.Revision{{Number: r.Previous, Fields: r.Before}}, r.Older[:min(len(r.Older), maxOlder-1)]...)
				}
				r.Previous, r.Before = r.Newest, fields.Clone()
			}
			r.Newest, r.Everywhere = rev.Number, false
		}
		Apply(fields, rev.Ops)
		if r.Previous == 0 {
			r.Everywhere = r.Newest > 0
		} else if !fields.Bool(rollout.Paused) {
			r.Everywhere = !fields.Has(rollout.Percent) || fields.Int(rollout.Percent) == 100
		}
	}
	return r
}
