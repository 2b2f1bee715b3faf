package server

import (
	"context"
	"iter"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes/record"
)

// sizesWithin bounds the wait for the sizes of volumes, since a warning must not hold up the write.
const sizesWithin = rpc.ConnectTime + time.Second

// warnings describes the surprises in edits that have not been written yet. It hands inCore a function to run in the core. The core
// can't wait for other machines, so if a kind asks how much data there is, that function returns false, and inCore is called a
// second time, with the answer.
func (s *Server) warnings(ctx context.Context, edits []peer.Edit, inCore func(look func(*peer.Core) bool) error) ([]string, error) {
	var (
		list    []string
		sizes   map[api.Key]int64 // nil until they are fetched
		lacking bool
	)
	look := func(c *peer.Core) bool {
		lacking = false
		list = admit.Warnings(readable{c.Cluster(nil), access.CallerOf(ctx)}, edits, func(key api.Key) (int64, bool) {
			used, known := sizes[key]
			lacking = sizes == nil
			return used, known
		}, s.cfg.Warn)
		return !lacking
	}

	err := inCore(look)
	if err == nil && lacking {
		sizes = s.volumeSizes(ctx)
		err = inCore(look)
	}
	if err != nil {
		return nil, err
	}
	return list, nil
}

// cluster can be embedded without hiding the method Cluster.
type cluster = lifecycle.Cluster

// readable is a cluster whose lists have only the objects that a caller may read, so that no warning names another.
type readable struct {
	cluster
	caller access.Caller
}

func (r readable) Objects(kind string) []*lifecycle.Object {
	return slices.Collect(r.Find(kind, func(lifecycle.Outline) bool { return true }))
}

// Find implements [lifecycle.Finder].
func (r readable) Find(kind string, wanted func(lifecycle.Outline) bool) iter.Seq[*lifecycle.Object] {
	return lifecycle.Find(r.cluster, kind, func(o lifecycle.Outline) bool {
		return wanted(o) && r.caller.Has(access.NeedFor(access.Read, o.Key))
	})
}

// volumeSizes returns the bytes in each volume whose machine answers in time.
func (s *Server) volumeSizes(ctx context.Context) map[api.Key]int64 {
	ctx, cancel := context.WithTimeout(ctx, sizesWithin)
	defer cancel()

	sizes := map[api.Key]int64{}
	got, _ := s.Volumes(ctx, &apiv1.VolumesRequest{}) // without it, one warning is left out
	for _, d := range got.GetData() {
		if d.GetRole() == string(record.Home) {
			sizes[wire.KeyOf(d.GetKey())] = d.GetUsed()
		}
	}
	return sizes
}
