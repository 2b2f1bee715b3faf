package server

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// History lists changes and their authors.
func (s *Server) History(ctx context.Context, req *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
	out := &apiv1.HistoryResponse{Audit: req.GetAudit()}
	key := rpc.KeyOf(req.GetKey())
	authors, err := authorsOf(req)
	if err == nil && out.Audit {
		err = s.read(ctx, func(c *peer.Core) *api.Error { return auth.MayReadTrail(ctx, c, key) })
	}
	if err != nil {
		return nil, err
	}

	r := &historyRead{req: req, authors: authors}
	if err := sources.Read(s.read).InSlices(ctx, sources.LongRead{Begin: r.begin, Step: r.step, Between: r.convert}); err != nil {
		return nil, err
	}

	err = s.read(ctx, func(c *peer.Core) (fault *api.Error) {
		out.View = sources.View(c)
		if out.Audit {
			out.Entries = auth.TrailEntries(ctx, c, req, r.entries)
		} else {
			out.Entries = append(r.entries, auth.Removals(c, req)...)
		}
		if key.Name != "" && len(out.Entries) == 0 && len(c.Incarnations(key)) == 0 {
			return diagnose.NoSuch(c, key)
		}
		snapshots.AddToHistory(ctx, c, out.Entries)
		if req.GetRevisions() {
			out.Revisions, fault = revisionsOf(ctx, c, key, out.Entries)
			out.Entries = nil
		}
		return fault
	})
	slices.SortStableFunc(out.Entries, func(a, b *apiv1.HistoryEntry) int { return int(a.TimeMs - b.TimeMs) })
	return out, err
}

// historyRead collects the changes of objects. The core only hands out their snapshots, since one history can be very long.
type historyRead struct {
	req     *apiv1.HistoryRequest
	authors api.Authors

	keys    []api.Key
	trials  projects.Trials
	pending []objectHistory // read, and not yet among the entries
	entries []*apiv1.HistoryEntry
}

type objectHistory struct {
	key          api.Key
	incarnations []*crdt.Object
	verdict      []*apiv1.HistoryEntry
	failures     projects.Failures // of the incarnation that exists
}

func (r *historyRead) begin(c *peer.Core) int {
	r.keys, r.entries = []api.Key{rpc.KeyOf(r.req.GetKey())}, nil
	if of := r.keys[0]; of.Name == "" {
		isOutside := func(key api.Key) bool {
			return of.Namespace != "" && key.Namespace != of.Namespace && !r.req.GetAudit()
		}
		r.keys = slices.DeleteFunc(slices.Clone(c.Keys()), isOutside)
	}
	r.trials = projects.Trials{}
	return len(r.keys)
}

func (r *historyRead) step(c *peer.Core, i int) {
	key := r.keys[i]
	verdict := present.Verdict(c, key, r.req, r.authors)
	r.pending = append(r.pending, objectHistory{key, c.Incarnations(key), verdict, r.trials.Failures(c, key)})
}

func (r *historyRead) convert() error {
	for _, h := range r.pending {
		for _, o := range h.incarnations {
			for _, e := range present.History(h.key, o, r.req, r.authors) {
				if !o.Deleted() {
					e.Failure = h.failures[e.GetRev()]
				}
				r.entries = append(r.entries, e)
			}
		}
		r.entries = append(r.entries, h.verdict...)
	}
	r.pending = nil
	return nil
}
