package daemon

import (
	"context"
	"path/filepath"

	"starling.dev/starling/internal/auth/podsocket"
	"starling.dev/starling/peer"
)

// newPodSockets returns the sockets through which pods call the API. They use the core only once they run.
func newPodSockets(d *Daemon) *podsocket.Sockets {
	query := func(ctx context.Context, do func(*peer.Core)) error { return d.core.Query(ctx, do) }

	return podsocket.New(podsocket.Config{
		Dir: filepath.Join(d.cfg.Data, "sockets"), Lookup: podsocket.LookupIn(query),
		Changed: func() <-chan struct{} { return d.core.Turned() },
		Logger:  d.cfg.Logger.With("part", "pods' API"),
	})
}
