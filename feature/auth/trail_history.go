package auth

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/identity"
)

// MayReadTrail returns an error unless there is a trail, and the caller may read some of it.
func MayReadTrail(ctx context.Context, c *peer.Core, key api.Key) *api.Error {
	if c.Trust().Users() == nil {
		return api.Errorf(api.Invalid, "this cluster has no users, so it keeps no audit trail; add the first one with `peer user add`")
	}

	need := NeedFor(Audit, key)
	if key.Name == "" {
		need.Namespace = cmp.Or(key.Namespace, AnyNamespace)
	}
	return CallerOf(ctx).May(need)
}

// TrailEntries returns people's changes with their origin, and their other actions, as far as the caller may audit them.
func TrailEntries(ctx context.Context, c *peer.Core, req *apiv1.HistoryRequest, changes []*apiv1.HistoryEntry) []*apiv1.HistoryEntry {
	origins := map[string]audit.Record{} // by change set
	var entries []*apiv1.HistoryEntry
	for _, e := range peer.AuditTrail(c) {
		switch {
		case e.Action == audit.Change:
			origins[admit.SetName(e.Rev.Set)] = e.Record
		case selects(req, e):
			entries = append(entries, actionTo(e))
		}
	}

	for _, e := range changes {
		if strings.HasPrefix(e.GetAuthor(), PersonAuthor) {
			origin := origins[e.GetChangeSet()]
			e.Action, e.From, e.Via = audit.Change, origin.From, origin.Via
			entries = append(entries, e)
		}
	}

	return slices.DeleteFunc(entries, func(e *apiv1.HistoryEntry) bool {
		return !CallerOf(ctx).Has(NeedFor(Audit, rpc.KeyOf(e.GetKey())))
	})
}

func selects(req *apiv1.HistoryRequest, e audit.Entry) bool {
	key, authors := rpc.KeyOf(req.GetKey()), api.Authors{By: req.GetBy(), NotBy: req.GetNotBy()}
	return crdt.Millis(e.Rev.HLC) >= req.GetSinceMs() && authors.Has(e.Rev.Author) && (key.Name == "" || key == e.Key())
}

// Removals returns the removals and demotions of machines as entries of the plain history.
func Removals(c *peer.Core, req *apiv1.HistoryRequest) (entries []*apiv1.HistoryEntry) {
	if key := req.GetKey(); key.GetName() != "" && !c.Catalog().Table(key.GetKind()).IsMachine {
		return nil
	}

	for _, e := range withDemotion(peer.AuditTrail(c), c.Trust(), rpc.KeyOf(req.GetKey())) {
		if e.IsAlwaysKept() && selects(req, e) {
			entry := actionTo(e)
			entry.Action, entry.From, entry.Via = "", "", ""
			entry.Message = strings.TrimSuffix("removed from the cluster: "+e.Detail, ": ")
			if e.Action == audit.Demotion {
				entry.Message = audit.Demoted
			}
			entries = append(entries, entry)
		}
	}
	return entries
}

// withDemotion adds the demotion of a machine to a trail that lacks it, as after a crash. It shows that the machine had all secrets.
func withDemotion(trail []audit.Entry, trust *identity.Snapshot, machine api.Key) []audit.Entry {
	m, _ := trust.ByName(machine.Name)
	stamp, demoted := identity.DemotedAt(trust, m.ID)
	if !demoted || slices.ContainsFunc(trail, func(e audit.Entry) bool { return e.Action == audit.Demotion && e.Key() == machine }) {
		return trail
	}

	root := PersonAuthor + RootOn(trust, m.ID)
	e := audit.Entry{Record: audit.Of(audit.Demotion, machine, ""), Rev: crdt.Rev{HLC: stamp, Author: root}}
	return append(trail, e)
}

func actionTo(e audit.Entry) *apiv1.HistoryEntry {
	out := &apiv1.HistoryEntry{
		Change: hex.EncodeToString(e.Rev.Change[:]), Author: e.Rev.Author, TimeMs: crdt.Millis(e.Rev.HLC),
		Message: e.Detail, Action: e.Action, From: e.From, Via: e.Via,
	}
	if e.Name != "" {
		out.Key = rpc.KeyTo(e.Key())
	}
	return out
}
