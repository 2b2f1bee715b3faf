package server

import (
	"context"
	"io"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/present"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// Releases holds the archives of releases on this machine.
type Releases interface {
	Add(archive io.Reader) (*apiv1.Release, error)
	Open(*apiv1.Release) (io.ReadCloser, error)
}

// LoadRelease verifies the archive of a release, and keeps it for an upgrade.
func (s *Server) LoadRelease(_ context.Context, in *connect.ClientStream[apiv1.Chunk]) (*apiv1.Release, error) {
	added, err := s.cfg.Releases.Add(apiv1.ReadChunks(in))
	return added, rpc.Error(err)
}

// ExportRelease sends the archive of a release to another machine.
func (s *Server) ExportRelease(_ context.Context, req *apiv1.Release, out *connect.ServerStream[apiv1.Chunk]) error {
	archive, err := s.cfg.Releases.Open(req)
	if err != nil {
		return rpc.Error(err)
	}
	defer archive.Close()
	return rpc.Error(apiv1.CopyChunks(out.Send, archive))
}

// Backup sends the cluster's state, with this machine's keys.
func (s *Server) Backup(ctx context.Context, _ *apiv1.BackupRequest, out *connect.ServerStream[apiv1.Chunk]) error {
	if err := s.trail.Before(ctx, audit.Record{Action: "backup"}); err != nil {
		return rpc.Error(err)
	}
	return rpc.Error(apiv1.WriteChunks(out.Send, func(w io.Writer) error { return s.cfg.Backup(ctx, w) }))
}

// Health checks this machine, its pods, and its connections to the other machines.
func (s *Server) Health(ctx context.Context, _ *apiv1.HealthRequest) (*apiv1.HealthResponse, error) {
	out := s.cfg.Network.Health()
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		present.AddHealth(c, out)
		return nil
	})
}
