package server

import (
	"bufio"
	"context"
	"errors"
	"io/fs"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer/audit"
)

// Copy carries files into or out of a running container.
func (s *Server) Copy(ctx context.Context, stream *connect.BidiStream[apiv1.CopyData, apiv1.CopyData]) error {
	first, err := stream.Receive()
	if err != nil {
		return err
	}
	start := first.GetStart()
	if start.GetPath() == "" {
		return rpc.Error(api.Errorf(api.SpecInvalid, "name the files: peer cp OBJ:PATH PATH"))
	}
	p, err := s.enter(ctx, rpc.KeyOf(start.GetKey()), start.GetContainer())
	if err != nil {
		return err
	}
	verb := "reads "
	if start.GetWrite() {
		verb = "writes "
	}
	if err := s.trail.Before(ctx, audit.Of("cp", rpc.KeyOf(start.GetKey()), verb+p.Container+":"+start.GetPath())); err != nil {
		return rpc.Error(err)
	}
	if p.Other != nil {
		other, err := p.Other.Copy(ctx)
		return relay(stream, other, err, first)
	}
	if start.GetWrite() {
		err = s.cfg.Runtime.WriteFiles(ctx, p.PodID, p.Container, start.GetPath(), &apiv1.ChunkReader[*apiv1.CopyData]{Receive: stream.Receive})
	} else {
		w := bufio.NewWriterSize(apiv1.ChunkWriter(func(b []byte) error {
			return stream.Send(&apiv1.CopyData{Data: b})
		}), apiv1.ChunkSize)
		if err = s.cfg.Runtime.ReadFiles(ctx, p.PodID, p.Container, start.GetPath(), w); err == nil {
			err = w.Flush()
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return rpc.Error(api.Errorf(api.NotFound, "container %s of %s: %w", p.Container, rpc.KeyOf(start.GetKey()), err))
	}
	if err != nil {
		return rpc.Error(api.Errorf(api.Invalid, "container %s of %s: %w", p.Container, rpc.KeyOf(start.GetKey()), err))
	}
	return nil
}
