package projects

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/peer"
)

// Revision is a change set, or the share of one project in it.
type Revision struct {
	Set string
	// Parts is sorted by key, and not empty.
	Parts []Part
}

// Part is the change of one object.
type Part struct {
	Key api.Key
	crdt.Rev
	// History is that of the incarnation, as of the instant at which the revision was read.
	History *crdt.Object
}

// Revisions returns the revisions of a project, oldest first. Their numbers are their places in this list, from 1. A change set that
// only switches objects is none, nor is one for a one-off command.
func Revisions(c *peer.Core, namespace string) []Revision {
	bySet := map[string][]Part{}
	for _, key := range c.Keys() {
		if key.Namespace != namespace {
			continue
		}
		for _, p := range partsOf(c, key) {
			bySet[rollback.SetOf(p.Rev)] = append(bySet[rollback.SetOf(p.Rev)], p)
		}
	}

	var list []Revision
	for set, parts := range bySet {
		if slices.ContainsFunc(parts, Part.changesSpec) {
			list = append(list, Revision{Set: set, Parts: parts})
		}
	}
	slices.SortFunc(list, func(a, b Revision) int { return cmp.Or(cmp.Compare(a.stamp(), b.stamp()), cmp.Compare(a.Set, b.Set)) })
	return list
}

// Find returns a change set with its parts in all namespaces.
func Find(c *peer.Core, set string) (Revision, *api.Error) {
	r, found := findAmong(c, set, c.Keys())
	if !found {
		return r, api.Errorf(api.NotFound, "unknown change set %q; `peer history` lists them", set)
	}
	return r, nil
}

func findAmong(c *peer.Core, set string, keys []api.Key) (r Revision, found bool) {
	r.Set = set
	for _, key := range keys {
		r.Parts = append(r.Parts, slices.DeleteFunc(partsOf(c, key), func(p Part) bool { return rollback.SetOf(p.Rev) != set })...)
	}
	return r, len(r.Parts) > 0
}

// partsOf returns the effective changes of an object, unless a loop has made that.
func partsOf(c *peer.Core, key api.Key) (parts []Part) {
	for _, o := range c.Incarnations(key) {
		if !isWritten(o) {
			continue
		}
		for _, rev := range o.Revs() {
			if rev.Refused == "" && rev.Set != [16]byte{} && len(rev.Ops) > 0 && !rollback.IsMark(rev) && !peer.IsForOneOff(rev) {
				parts = append(parts, Part{Key: key, Rev: rev, History: o})
			}
		}
	}
	return parts
}

// isWritten reports whether an object belongs to the specs of its project. Those that loops make don't, nor do one-off pods,
// exemptions and maintenance modes.
func isWritten(o *crdt.Object) bool {
	key := api.Key(o.Ref())
	return !strings.HasPrefix(o.Creator(), api.LoopAuthor) && !pod.IsOneOff(o.Values()) && !exemption.Is(key) && !maintenancemode.Is(key)
}

// Keys returns the keys of the parts.
func (r Revision) Keys() (keys []api.Key) {
	for _, p := range r.Parts {
		keys = append(keys, p.Key)
	}
	return slices.Compact(keys)
}

// Time returns when the revision was written.
func (r Revision) Time() time.Time { return time.UnixMilli(crdt.Millis(r.Parts[0].HLC)) }

// stamp returns the clock reading of the last part.
func (r Revision) stamp() (last uint64) {
	for _, p := range r.Parts {
		last = max(last, p.Stamp)
	}
	return last
}

func (r Revision) namespace() string { return Of(r.Keys()) }

// Of returns the only project of some objects, or "" if there are several.
func Of(keys []api.Key) (only string) {
	for _, key := range keys {
		if only != "" && key.Namespace != "" && key.Namespace != only {
			return ""
		}
		only = cmp.Or(key.Namespace, only)
	}
	return only
}

func (p Part) changesSpec() bool { return p.IsRev || p.Deletes }

// changes reports whether the change concerns a field.
func (p Part) changes(path string) bool {
	return p.Deletes || slices.ContainsFunc(p.Ops, func(op crdt.Op) bool { return op.Path == path })
}

func (p Part) creates() bool { return len(p.Parents) == 0 }

// isUpdate reports whether the change sets the images that follow tags, and no other field of the spec.
func (p Part) isUpdate() bool {
	return p.IsRev && !p.creates() && !slices.ContainsFunc(p.Ops, func(op crdt.Op) bool {
		return api.Below(op.Path, "spec") && !api.Below(op.Path, update.Images)
	})
}

// isReplaced reports whether a later change has taken over. An update lasts while the object has its images. Some change sets
// don't count.
func (p Part) isReplaced(c *peer.Core, without []string) bool {
	if all := c.Incarnations(p.Key); all[len(all)-1].ID() != p.History.ID() || (p.History.Deleted() && !p.Deletes) {
		return true
	}
	if !p.isUpdate() {
		return slices.ContainsFunc(p.History.Revs(), func(rev crdt.Rev) bool {
			return rev.IsRev && p.isFollowedBy(rev) && !slices.Contains(without, rollback.SetOf(rev))
		})
	}

	now := p.History.Values()
	return slices.ContainsFunc(p.Ops, func(op crdt.Op) bool { return api.Below(op.Path, update.Images) && now[op.Path] != op.Value })
}

// isFollowedBy reports whether another change of the object is later, or concurrent.
func (p Part) isFollowedBy(rev crdt.Rev) bool {
	return rev.Refused == "" && rev.Change != p.Change && (rev.Stamp > p.Stamp || (p.IsRev && rev.IsRev && rev.Number >= p.Number))
}

// patch returns an empty patch, which fails if the object has changed since the revision was read.
func (p Part) patch() peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: p.Key, Fields: api.Fields{}, Base: p.History.Heads()[0]}
}
