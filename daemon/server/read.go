package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/feature/diagnose"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// Get lists objects, or returns one as of a revision or a time.
func (s *Server) Get(ctx context.Context, req *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	key := api.Key{Kind: req.GetKind(), Namespace: req.GetNamespace(), Name: req.GetName()}
	single := req.GetAt() == "" && key.Name != ""
	cached := single && !req.GetUrls()
	if cached {
		if known, ok := s.answers.Of(s.cfg.Driver.Version(), key); ok {
			return known, nil
		}
	}
	if req.GetAt() != "" {
		return s.getAt(ctx, key, req.GetAt())
	}

	var paths []string
	if !single { // the answer about one object is cached, so it is whole
		paths = req.GetPaths()
	}
	if len(paths) > maxPaths {
		const format = "the request has %d paths; give at most %d, or none for all fields"
		return nil, rpc.Error(api.Errorf(api.Invalid, format, len(paths), maxPaths))
	}

	out := &apiv1.GetResponse{}
	var keys []api.Key
	var version uint64
	var urls *present.URLs
	err := sources.Read(s.read).InSlices(ctx, sources.LongRead{
		Begin: func(c *peer.Core) int {
			out.View, out.Objects = sources.View(c), nil
			keys, version = selected(c, key, req.GetParent()), s.cfg.Driver.Version()
			slices.SortStableFunc(keys, byName)
			if req.GetUrls() {
				urls = present.NewURLs(c, key.Namespace)
			}
			return len(keys)
		},
		Step: func(c *peer.Core, i int) {
			if seen, ok := c.See(keys[i]); ok {
				o := present.Object(seen, paths...)
				if urls != nil {
					o.Urls = urls.Of(seen.Object)
				}
				out.Objects = append(out.Objects, o)
			}
		},
		After: func(c *peer.Core, done bool) *api.Error {
			if done && single && len(out.Objects) == 0 {
				return diagnose.NoSuch(c, key)
			}
			return nil
		},
	})
	slices.SortFunc(out.Objects, func(a, b *apiv1.Object) int { return rpc.KeyOf(a.GetKey()).Compare(rpc.KeyOf(b.GetKey())) })
	if err == nil && cached {
		s.answers.Keep(version, key, out)
	}
	return out, err
}

// byName puts pods right after their parent, whose evaluation has just decoded them. The core caches only a few hundred objects.
func byName(a, b api.Key) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// maxPaths bounds the work of a list for each field.
const maxPaths = 32

func (s *Server) getAt(ctx context.Context, key api.Key, when string) (*apiv1.GetResponse, error) {
	out := &apiv1.GetResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		o, fault := at(c, key, when)
		out.View, out.Objects = sources.View(c), []*apiv1.Object{o}
		return fault
	})
}

// selected returns the sorted keys that a request selects, whose objects need not exist. An object that is named in full takes no
// search, so that the cost doesn't grow with the number of objects. Lists omit removed machines.
func selected(c *peer.Core, of api.Key, parent string) []api.Key {
	kind, namespace, name := of.Kind, of.Namespace, of.Name
	if k, ok := c.Catalog().KindByName(kind); ok && name != "" && (namespace != "" || !k.Namespaced) {
		return []api.Key{{Kind: k.Name, Namespace: namespace, Name: name}}
	}
	return engine.KeysIf(c.Queries, kind, func(k api.Key, itsParent string) bool {
		switch {
		case namespace != "" && k.Namespace != namespace:
			return false
		case name != "":
			return k.Name == name
		}
		return (parent == "" || itsParent == parent) && !explain.Expelled(c, k)
	})
}

// at returns an object's spec as of a revision or a time (RFC 3339). A deleted deployment comes with its ties, since its
// directories are still there.
func at(c *peer.Core, key api.Key, when string) (*apiv1.Object, *api.Error) {
	o, fault := newest(c, key)
	if fault != nil {
		return nil, fault
	}
	revs, fault := admit.RevisionAt(key, o, when)
	if fault != nil {
		return nil, fault
	}
	spec, err := o.SpecAt(revs...)
	if err != nil {
		return nil, api.Errorf(api.NotFound, "%s: %w", key, err)
	}
	return &apiv1.Object{Key: rpc.KeyTo(key), Rev: o.RevName(revs...), Fields: spec, Status: rollback.TiesLeftBy(o)}, nil
}

// Status returns the state of each step of the selected objects, and their findings.
func (s *Server) Status(ctx context.Context, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	key := rpc.KeyOf(req.GetKey())
	if req.GetAt() != "" {
		return s.statusAt(ctx, key, req.GetAt())
	}
	if !s.forMachines {
		if err := s.board.Refresh(ctx, observe.Scope{}); err != nil {
			return nil, err
		}
	}
	out, err := s.readStatus(ctx, req)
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
		return theirs, rpc.Error(err)
	}
	out.Net, err = s.cfg.Network.State(ctx)
	return out, rpc.Error(err)
}

// authorsOf returns the author selector of a request.
func authorsOf(req interface {
	GetBy() []string
	GetNotBy() []string
}) (api.Authors, error) {
	a := api.Authors{By: req.GetBy(), NotBy: req.GetNotBy()}
	if err := a.Check(); err != nil {
		return a, rpc.Error(api.Errorf(api.SpecInvalid, "%w", err))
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
