package present

import (
	"encoding/hex"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// History returns the changes of an object that a request selects.
func History(key api.Key, o *crdt.Object, req *apiv1.HistoryRequest, authors api.Authors) []*apiv1.HistoryEntry {
	var entries []*apiv1.HistoryEntry
	heads := o.Heads()
	for r, version := range o.Versions() {
		ms := crdt.Millis(r.HLC)
		if ms < req.GetSinceMs() || !authors.Has(r.Author) || len(r.Ops) == 0 {
			continue // filtered out, or a merge without edits
		}
		e := &apiv1.HistoryEntry{
			Key: rpc.KeyTo(key), Change: hex.EncodeToString(r.Change[:]), ChangeSet: admit.SetName(r.Set), Author: r.Author,
			TimeMs: ms, Message: r.Message, Refused: r.Refused, Deletes: r.Deletes, Current: slices.Contains(heads, r.Change) && !o.Deleted(),
			Rev: version.Name, Changes: changesOf(r, version), CreatedForOneOff: len(r.Parents) == 0 && !o.Deleted() && peer.IsForOneOff(r),
		}
		if req.GetDiff() {
			e.Diff = diffOf(r, version)
		}
		entries = append(entries, e)
	}
	return entries
}

// diffOf returns a change's edits, compared with the spec that its author saw.
func diffOf(r crdt.Rev, version crdt.Version) []*apiv1.FieldDiff {
	var diff []*apiv1.FieldDiff
	for _, op := range r.Ops {
		switch op.Kind {
		case crdt.OpSet:
			diff = append(diff, &apiv1.FieldDiff{Path: op.Path, Old: version.Before(op.Path), New: op.Value})
		case crdt.OpUnset:
			if old := version.Before(op.Path); old != "" {
				diff = append(diff, &apiv1.FieldDiff{Path: op.Path, Old: old})
			}
		}
	}
	return diff
}

// Verdict returns an entry of the history for the last revision of an object that was rolled back for its failed requests.
func Verdict(c *peer.Core, key api.Key, req *apiv1.HistoryRequest, authors api.Authors) []*apiv1.HistoryEntry {
	table := c.Catalog().Table(key.Kind)
	if table.Children == "" || req.GetAudit() {
		return nil
	}
	o, exists := c.Cluster(nil).Object(key)
	if !exists {
		return nil
	}

	verdict, author := o.Status().Sub(api.LoopStatus(table.Parent)+".verdict"), api.LoopAuthor+table.Parent
	at := verdict.Time("at")
	if at.IsZero() || at.UnixMilli() < req.GetSinceMs() || !authors.Has(author) {
		return nil
	}
	return []*apiv1.HistoryEntry{{Key: rpc.KeyTo(key), Author: author, TimeMs: at.UnixMilli(), Message: verdict.String("reason")}}
}
