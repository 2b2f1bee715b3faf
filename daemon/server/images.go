package server

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/sources"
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
		return rpc.Error(api.Errorf(api.NotFound, "image %s is not on this machine", req.GetRef()))
	}
	if err != nil {
		return rpc.Error(err)
	}
	return rpc.Error(w.Flush())
}

// Images lists the images of all reachable machines. A member that asks gets those of this machine only.
func (s *Server) Images(ctx context.Context, _ *apiv1.ImagesRequest) (*apiv1.ImagesResponse, error) {
	out := &apiv1.ImagesResponse{}
	self, others, err := s.allAround(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	done := others.Ask(&out.View.Unreachable, func(c apiv1connect.StarlingClient) (func(), error) {
		theirs, err := c.Images(ctx, &apiv1.ImagesRequest{})
		return func() { out.Images = append(out.Images, theirs.GetImages()...) }, err
	})
	list, err := s.cfg.Runtime.List(ctx)
	done()
	if err != nil {
		return nil, rpc.Error(err)
	}
	out.Images = append(out.Images, imagesTo(self, list)...)
	slices.SortFunc(out.Images, func(a, b *apiv1.Image) int {
		return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetMachine(), b.GetMachine()))
	})
	return out, nil
}

func imagesTo(machine string, list []imagestore.Image) []*apiv1.Image {
	var out []*apiv1.Image
	for _, i := range list {
		out = append(out, &apiv1.Image{Name: i.Ref, Digest: i.Digest, Size: i.Size, Machine: machine, Missing: i.Missing, Arriving: i.Arriving})
	}
	return out
}

// LoadImage imports images from an archive.
func (s *Server) LoadImage(ctx context.Context, in *connect.ClientStream[apiv1.Chunk]) (*apiv1.ImagesResponse, error) {
	list, err := s.cfg.Runtime.Import(ctx, apiv1.ReadChunks(in))
	if err != nil {
		return nil, rpc.Error(err)
	}
	for _, image := range list {
		s.trail.After(ctx, audit.Record{Action: "image load", Detail: image.Ref + " " + image.Digest})
	}
	out := &apiv1.ImagesResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View, out.Images = sources.View(c), imagesTo(c.Self().Name, list)
		return nil
	})
}

// RemoveImages removes the named images from this machine, or all that nothing needs.
func (s *Server) RemoveImages(ctx context.Context, req *apiv1.RemoveImagesRequest) (*apiv1.ImagesResponse, error) {
	gone, err := s.removeImages(ctx, req.GetRefs())
	if err != nil {
		return nil, rpc.Error(err)
	}
	for _, image := range gone {
		s.trail.After(ctx, audit.Record{Action: "image rm", Detail: image.Ref + " " + image.Digest})
	}
	out := &apiv1.ImagesResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View, out.Images = sources.View(c), imagesTo(c.Self().Name, gone)
		return nil
	})
}

func (s *Server) removeImages(ctx context.Context, refs []string) (gone []imagestore.Image, err error) {
	if len(refs) == 0 {
		return s.cfg.Runtime.Prune(ctx)
	}
	for _, ref := range refs {
		image, err := s.cfg.Runtime.Discard(ctx, ref)
		if err != nil {
			return nil, err
		}
		gone = append(gone, image)
	}
	return gone, nil
}
