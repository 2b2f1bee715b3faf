package server

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// costly is the time of a read from which on a watch pauses between reads.
const costly = 3 * time.Millisecond

// watched is an object as a watch last saw it.
type watched struct {
	state *apiv1.ObjectState
	// marks holds the IDs of the object's changes by the selected authors. It is empty without a selector.
	marks string
}

// Watch sends the state of the selected objects now, and again at each change by one of the selected authors. A
// named object that doesn't exist is reported as gone at once, so that clients can wait for its end.
func (s *Server) Watch(ctx context.Context, req *apiv1.WatchRequest, out *connect.ServerStream[apiv1.ObjectState]) error {
	authors, err := authorsOf(req)
	if err != nil {
		return err
	}
	seen := map[api.Key]watched{}
	of := api.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
	if of.Name != "" {
		seen[of] = watched{}
	}
	for costs := [2]time.Duration{}; ; { // of the last two reads, since one may be slow by chance
		turned := s.cfg.Driver.Turned()
		now := map[api.Key]watched{}
		var keys []api.Key
		costs[0], costs[1] = costs[1], 0
		err := sources.Read(s.read).InSlices(ctx, sources.LongRead{
			Begin: func(c *peer.Core) int {
				began := time.Now()
				clear(now)
				keys = selected(c, of, "")
				costs[1] += time.Since(began)
				return len(keys)
			},
			Step: func(c *peer.Core, i int) {
				began := time.Now()
				if o, ok := c.See(keys[i]); ok {
					now[keys[i]] = watch(o, c.Catalog(), seen[keys[i]], authors)
				}
				costs[1] += time.Since(began)
			},
		})
		if err != nil {
			return err
		}
		if err := sendChanges(out, seen, now, authors); err != nil {
			return err
		}
		seen = now
		if cost := min(costs[0], costs[1]); cost > costly {
			syncs.After(ctx, min(20*cost, time.Second))
		}
		if !syncs.Await(ctx, turned) {
			return ctx.Err() // so that the client sees its own deadline
		}
	}
}

// watch returns an object's current state. It looks up the authors only if something changed.
func watch(o engine.Seen, catalog *api.Catalog, before watched, authors api.Authors) watched {
	w := watched{state: present.State(o), marks: before.marks}
	if !authors.Any() && !proto.Equal(before.state, w.state) {
		w.marks = marksOf(o.Folded, catalog, authors)
	}
	return w
}

// marksOf returns the IDs of the object's changes by the authors.
func marksOf(o *crdt.Object, catalog *api.Catalog, authors api.Authors) string {
	if o == nil {
		return ""
	}
	var b strings.Builder
	for _, r := range o.Revs() {
		if r.Refused == "" && authors.Has(r.Author) {
			b.Write(r.Change[:])
		}
	}
	registers := o.Registers()
	for _, step := range slices.Sorted(maps.Keys(registers)) {
		if id, _, ok := o.ResultChange(step); ok && authors.Has(api.LoopAuthor+catalog.StepOwner(o.Ref().Kind, step)) {
			b.Write(id[:])
		}
	}
	for _, r := range o.MemberRegisters() {
		if authors.Has(api.LoopAuthor + catalog.StepOwner(o.Ref().Kind, r.Step)) {
			b.Write(r.Change[:])
		}
	}
	return b.String()
}

// news reports whether to send the object: it is new, or one of the authors changed it.
func (w watched) news(before watched, authors api.Authors) bool {
	if before.state == nil {
		return true
	}
	return !proto.Equal(before.state, w.state) && (authors.Any() || w.marks != before.marks)
}

// sendChanges sends the new and changed objects, then those that are gone.
func sendChanges(out *connect.ServerStream[apiv1.ObjectState], seen, now map[api.Key]watched, authors api.Authors) error {
	for _, key := range slices.SortedFunc(maps.Keys(now), api.Key.Compare) {
		before, is := seen[key], now[key]
		if !is.news(before, authors) {
			continue
		}
		if err := out.Send(is.state); err != nil {
			return err
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(seen), api.Key.Compare) {
		if _, there := now[key]; there {
			continue
		}
		if err := out.Send(&apiv1.ObjectState{Object: &apiv1.Object{Key: rpc.KeyTo(key)}, Gone: true}); err != nil {
			return err
		}
	}
	return nil
}
