package server

import (
	"context"
	"encoding/hex"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/trail"
	"starling.dev/starling/internal/data/snapshots"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/revisions"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/server/internal/present"
)

// Get lists objects, or returns one as of a revision or a time.
func (s *Server) Get(ctx context.Context, req *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	key := api.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
	single := req.GetAt() == "" && key.Name != ""
	if single {
		if known, ok := s.answers.Of(s.cfg.Driver.Version(), key); ok {
			return known, nil
		}
	}
	out, version := &apiv1.GetResponse{}, uint64(0)
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		version = s.cfg.Driver.Version()
		return get(c, key, req, out)
	})
	if err == nil && single {
		s.answers.Keep(version, key, out)
	}
	return out, err
}

// maxPaths bounds the work of a list for each field.
const maxPaths = 32

func get(c *peer.Core, key api.Key, req *apiv1.GetRequest, out *apiv1.GetResponse) *api.Error {
	out.View = sources.View(c)
	if when := req.GetAt(); when != "" {
		o, fault := at(c, key, when)
		out.Objects = []*apiv1.Object{o}
		return fault
	}
	var paths []string
	if key.Name == "" { // the answer about one object is cached, so it is whole
		paths = req.GetPaths()
	}
	if len(paths) > maxPaths {
		return api.Errorf(api.Invalid, "the request has %d paths; give at most %d, or none for all fields", len(paths), maxPaths)
	}
	for _, seen := range selected(c, key.Kind, key.Namespace, key.Name, req.GetParent()) {
		out.Objects = append(out.Objects, present.Object(seen, paths...))
	}
	if key.Name != "" && len(out.Objects) == 0 {
		return inspect.NoSuch(c, key)
	}
	return nil
}

// selected lists the objects that a request selects. It looks up an object that is named in full, so that the
// cost doesn't grow with the number of objects. Lists omit removed machines.
func selected(c *peer.Core, kind, namespace, name, parent string) []engine.Seen {
	if k, ok := c.Catalog().KindByName(kind); ok && name != "" && (namespace != "" || !k.Namespaced) {
		if s, ok := c.See(api.Key{Kind: k.Name, Namespace: namespace, Name: name}); ok {
			return []engine.Seen{s}
		}
		return nil
	}
	return engine.ListIf(c.Queries, kind, func(k api.Key, itsParent string) bool {
		switch {
		case namespace != "" && k.Namespace != namespace:
			return false
		case name != "":
			return k.Name == name
		}
		return (parent == "" || itsParent == parent) && !explain.Expelled(c, k)
	})
}

// at returns an object's spec as of a revision or a time (RFC 3339).
func at(c *peer.Core, key api.Key, when string) (*apiv1.Object, *api.Error) {
	o, fault := newest(c, key)
	if fault != nil {
		return nil, fault
	}
	revs, fault := revisions.At(key, o, when)
	if fault != nil {
		return nil, fault
	}
	spec, err := o.SpecAt(revs...)
	if err != nil {
		return nil, api.Errorf(api.NotFound, "%s: %w", key, err)
	}
	return &apiv1.Object{Key: wire.KeyTo(key), Rev: o.RevName(revs...), Fields: spec}, nil
}

// Status returns the state of each step of the selected objects, and their findings.
func (s *Server) Status(ctx context.Context, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	out := &apiv1.StatusResponse{}
	key := wire.KeyOf(req.GetKey())
	if req.GetAt() != "" {
		return s.statusAt(ctx, key, req.GetAt())
	}
	if !s.forMachines {
		if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
			return nil, err
		}
	}
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		list, e := selected(c, key.Kind, key.Namespace, key.Name, ""), s.inspector.Explainer(ctx, c)
		e.Know(list)
		for _, seen := range list {
			state, found := present.State(seen), e.Findings(seen.Object.Key)
			state.Findings, state.Severity = present.Findings(found), finding.Worst(found).String()
			out.Objects = append(out.Objects, state)
		}
		if key.Kind == "" && key.Name == "" && !s.forMachines {
			if key.Namespace != "" { // the objects that wait for a silent machine belong to its problem
				list = append(list, selected(c, "Machine", "", "", "")...)
			}
			isRemark := func(p explain.Problem) bool { return p.Severity < finding.Warning && !p.Intended }
			out.Problems = present.Problems(c, slices.DeleteFunc(explain.Problems(e, list), isRemark))
		}
		if key.Name != "" && len(out.Objects) == 0 {
			return inspect.NoSuch(c, key)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if req.GetLines() > 0 && key.Name != "" {
		out.LastLines = s.lastLines(ctx, req)
	}
	if req.GetTraffic() && key.Name != "" {
		if out.Traffic, err = s.measurements.Traffic(ctx, key); err != nil {
			return nil, err
		}
	}
	if req.GetNet() {
		return s.withNet(ctx, req, out)
	}
	return out, nil
}

// withNet adds Starling's part of the machine's network configuration, as that machine reports it.
func (s *Server) withNet(ctx context.Context, req *apiv1.StatusRequest, out *apiv1.StatusResponse) (*apiv1.StatusResponse, error) {
	other, err := s.elsewhere(ctx, req.GetKey().GetName())
	if err != nil {
		return nil, err
	}
	if other != nil {
		theirs, err := other.Status(ctx, req)
		if err == nil && s.callers.isUntrusted(req.GetKey().GetName()) {
			out.Net = theirs.GetNet()
			return out, nil
		}
		return theirs, wire.Error(err)
	}
	out.Net, err = s.cfg.Network.State(ctx)
	return out, wire.Error(err)
}

// History lists changes and their authors.
func (s *Server) History(ctx context.Context, req *apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
	out := &apiv1.HistoryResponse{}
	key := wire.KeyOf(req.GetKey())
	authors, err := authorsOf(req)
	if err != nil {
		return nil, err
	}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View, out.Audit = sources.View(c), req.GetAudit()
		if out.Audit {
			if fault := trail.MayRead(ctx, c, key); fault != nil {
				return fault
			}
		}

		keys := []api.Key{key}
		if key.Name == "" {
			keys = c.Keys()
		}
		incarnations := 0
		for _, k := range keys {
			for _, o := range c.Incarnations(k) {
				incarnations++
				out.Entries = append(out.Entries, present.History(k, o, req, authors)...)
			}
			out.Entries = append(out.Entries, present.Verdict(c, k, req, authors)...)
		}
		if out.Audit {
			out.Entries = trail.Entries(ctx, c, req, out.Entries)
		} else {
			out.Entries = append(out.Entries, trail.Removals(c, req)...)
		}
		if key.Name != "" && incarnations == 0 && len(out.Entries) == 0 {
			return inspect.NoSuch(c, key)
		}
		snapshots.AddToHistory(ctx, c, out.Entries)
		slices.SortStableFunc(out.Entries, func(a, b *apiv1.HistoryEntry) int { return int(a.TimeMs - b.TimeMs) })
		return nil
	})
}

// authorsOf returns the author selector of a request.
func authorsOf(req interface {
	GetBy() []string
	GetNotBy() []string
}) (api.Authors, error) {
	a := api.Authors{By: req.GetBy(), NotBy: req.GetNotBy()}
	if err := a.Check(); err != nil {
		return a, wire.Error(api.Errorf(api.SpecInvalid, "%w", err))
	}
	return a, nil
}

// Debug returns figures for tests and troubleshooting.
func (s *Server) Debug(ctx context.Context, _ *apiv1.DebugRequest) (*apiv1.DebugResponse, error) {
	out := &apiv1.DebugResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		hash := c.StateHash()
		out.StateHash, out.Figures, out.View = hex.EncodeToString(hash[:]), c.Figures(), sources.View(c)
		return nil
	})
}
