package server

import (
	"bufio"
	"context"
	"errors"
	"io"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/lifecycle"
)

// exporter is the optional part of a [Runtime] that writes an image as an archive.
type exporter interface {
	Export(ctx context.Context, ref string, w io.Writer) error
}

// ExportImage sends an image that this machine holds, as an OCI archive.
func (s *Server) ExportImage(ctx context.Context, req *apiv1.ExportImageRequest, out *connect.ServerStream[apiv1.ImageChunk]) error {
	images, ok := s.cfg.Runtime.(exporter)
	if !ok {
		return s.UnimplementedStarlingHandler.ExportImage(ctx, req, out)
	}

	w := bufio.NewWriterSize(apiv1.ChunkWriter(func(b []byte) error { return out.Send(&apiv1.ImageChunk{Data: b}) }), apiv1.ChunkSize)
	err := images.Export(ctx, req.GetRef(), w)
	if known, ok := errors.AsType[*lifecycle.Error](err); ok && known.Code == api.ImageNotFound {
		return wire.Error(api.Errorf(api.NotFound, "image %s is not on this machine", req.GetRef()))
	}
	if err != nil {
		return wire.Error(err)
	}
	return wire.Error(w.Flush())
}
