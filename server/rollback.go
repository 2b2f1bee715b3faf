package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/revisions"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Rollback restores an earlier spec of one object, or undoes a whole change set.
func (s *Server) Rollback(ctx context.Context, req *apiv1.RollbackRequest) (*apiv1.ApplyResponse, error) {
	var edits []peer.Edit
	var kept []string // warnings about the objects that stay as they are
	message := req.GetMessage()
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		var fault *api.Error
		if set := req.GetChangeSet(); set != "" {
			edits, fault = undoSet(c, set, req.GetOnly())
			message = cmp.Or(message, "roll back change set "+set)
			return fault
		}
		var edit peer.Edit
		var to string
		edit, to, fault = undoOne(c, wire.KeyOf(req.GetKey()), req.GetTo())
		edits = []peer.Edit{edit}
		if fault == nil && req.GetTo() == "" {
			kept = restOfChangeSet(c, edit.Key)
		}
		message = cmp.Or(message, "roll back to revision "+to)
		return fault
	})
	if err != nil {
		return nil, err
	}
	rest, secrets := asUndo(edits)
	kept = append(kept, secrets...)
	if len(rest) == 0 {
		return nil, wire.Error(api.Errorf(api.Invalid, "%s", strings.Join(kept, "\n")))
	}
	mode := admit.Exact
	if req.GetChangeSet() != "" {
		mode = admit.Apply // data may depend on a value that the set added
	}
	out, err := s.changes.Write(ctx, req.GetAuthor(), message, rest, mode)
	if err == nil {
		out.Warnings = append(out.Warnings, kept...)
	}
	return out, err
}

// asUndo marks edits as those of a rollback. It leaves out the deletions of secrets, and warns of them.
func asUndo(edits []peer.Edit) (rest []peer.Edit, warnings []string) {
	for _, e := range edits {
		if e.Undo = true; e.Kind == peer.EditDelete && admit.Sealed(e.Key) {
			warnings = append(warnings, e.Key.String()+" was kept, because deleting a secret can't be undone; to erase it, run `peer delete`")
		} else {
			rest = append(rest, e)
		}
	}
	return rest, warnings
}

// undoOne returns the edit that restores an earlier revision of the object, and the revision's name. If to is empty, it
// restores the previous one.
func undoOne(c *peer.Core, key api.Key, to string) (peer.Edit, string, *api.Error) {
	o, fault := newest(c, key)
	if fault != nil {
		return peer.Edit{}, "", fault
	}
	revs := o.Previous()
	if to != "" {
		var err error
		if revs, err = o.ParseRev(to); err != nil {
			return peer.Edit{}, "", revisions.NameFault(key, o, to, err)
		}
	}
	if len(revs) == 0 {
		return peer.Edit{}, "", api.Errorf(api.NotFound, "%s has no revision before %s", key, o.Current())
	}
	edit, fault := rollback.To(key, o, revs)
	return edit, o.RevName(revs...), fault
}

// restOfChangeSet warns of the configs and secrets that changed together with an object's last revision. A rollback of the
// object alone gives its old spec their new values.
func restOfChangeSet(c *peer.Core, key api.Key) []string {
	o, fault := newest(c, key)
	if fault != nil || o.Deleted() {
		return nil
	}

	var set string
	for _, rev := range o.Revs() {
		if rev.IsRev && rev.Refused == "" {
			set = hex.EncodeToString(rev.Set[:6])
		}
	}

	var others []string
	edits, _ := undoSet(c, set, nil) // a set that can't be undone is no remedy
	for _, e := range edits {
		if e.Key != key && e.Kind == peer.EditApply && c.Catalog().Table(e.Key.Kind).HoldsValues {
			others = append(others, e.Key.String())
		}
	}
	if len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the same change set also changed %s; to undo that too, run `peer rollback %s`",
		strings.Join(others, " and "), set)}
}

// newest returns the latest incarnation of a name, even if it is deleted, because a rollback can restore it.
func newest(c *peer.Core, key api.Key) (*crdt.Object, *api.Error) {
	if seen, ok := c.See(key); ok && seen.Folded != nil {
		return seen.Folded, nil
	}
	incarnations := c.Incarnations(key)
	if len(incarnations) == 0 {
		return nil, inspect.NoSuch(c, key)
	}
	return incarnations[len(incarnations)-1], nil
}

// undoSet returns the edits that undo a change set, or only a part of it: each object gets back its previous spec.
func undoSet(c *peer.Core, set string, only []*apiv1.Key) ([]peer.Edit, *api.Error) {
	var edits []peer.Edit
	for _, key := range c.Keys() {
		for _, o := range c.Incarnations(key) {
			for _, rev := range o.Revs() {
				if hex.EncodeToString(rev.Set[:6]) != set ||
					len(only) > 0 && !slices.ContainsFunc(only, func(k *apiv1.Key) bool { return wire.KeyOf(k) == key }) {
					continue
				}
				if rollback.IsMark(rev) {
					continue
				}
				edit, fault := rollback.Undo(key, o, rev)
				if fault != nil {
					return nil, fault
				}
				edits = append(edits, edit)
			}
		}
	}
	if len(edits) == 0 {
		return nil, api.Errorf(api.NotFound, "unknown change set %q; `peer history` lists them", set)
	}
	return edits, nil
}
