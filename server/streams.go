package server

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/auth/trail"
	"starling.dev/starling/internal/diagnose/inspect"
	"starling.dev/starling/internal/logs"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
)

// locate finds a pod's machine, and checks or chooses the container.
func (s *Server) locate(ctx context.Context, key api.Key, container string) (sources.Place, error) {
	var p sources.Place
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		seen, ok := c.See(key)
		if !ok {
			return inspect.NoSuch(c, key)
		}
		if seen.Kind.Table.Children != "" {
			return api.Errorf(api.NotFound, "%s has no pod at the moment; see `peer why %[1]s`", key)
		} else if !seen.Kind.Table.HasContainers {
			return api.Errorf(api.Invalid, "%s is not a pod, and only pods have containers; list them with `peer get pods -o wide`", key)
		}
		p.PodID = seen.Object.ID
		if p.Machine = seen.Kind.MachineOf(seen.Object); p.Machine == "" {
			return api.Errorf(api.NotFound, "%s has no machine yet; see `peer why %s`", key, key)
		}
		var fault *api.Error
		p.Container, fault = chooseContainer(key, container, seen.Object.Fields, seen.Object.Status())
		return fault
	})
	if err != nil {
		return sources.Place{}, err
	}
	p.Other, err = s.elsewhere(ctx, p.Machine)
	return p, err
}

// enter is like locate, for a caller who gets access to the pod's processes, files or ports.
func (s *Server) enter(ctx context.Context, key api.Key, container string) (sources.Place, error) {
	if err := s.checkReach(ctx, wire.KeyTo(key)); err != nil {
		return sources.Place{}, err
	}
	return s.locate(ctx, key, container)
}

// anyContainer selects the pod itself, and none of its containers.
const anyContainer = "*"

func chooseContainer(key api.Key, name string, f, status api.Fields) (string, *api.Error) {
	if name == anyContainer {
		return "", nil
	}
	have := f.Keys("spec.containers")
	if usual := logs.DefaultContainer(f, status); name == "" && usual != "" {
		return usual, nil
	}
	if slices.Contains(have, name) {
		return name, nil
	}
	if name == "" {
		return "", api.Errorf(api.NotFound, "%s has several containers; name one with -c: %s", key, strings.Join(have, ", "))
	}
	return "", api.Errorf(api.NotFound, "%s has no container %q; it has %s", key, name, strings.Join(have, ", "))
}

// elsewhere returns a client for another machine's API, or nil for this machine. On a member, it refuses other machines.
func (s *Server) elsewhere(ctx context.Context, machine string) (apiv1connect.StarlingClient, error) {
	other, err := s.clientOf(ctx, machine)
	if other == nil {
		return nil, err
	}
	if err := s.refuseOnMember(ctx, "reach into "+machine); err != nil {
		return nil, err
	}
	return other, nil
}

// clientOf is like elsewhere, for the calls that a member may make too.
func (s *Server) clientOf(ctx context.Context, machine string) (apiv1connect.StarlingClient, error) {
	var id crdt.MachineID
	here := false
	err := s.read(ctx, func(c *peer.Core) *api.Error {
		var ok bool
		id, ok = c.IDOf(machine)
		here = id == c.Self().ID
		if !ok {
			return api.Errorf(api.NotFound, "this cluster has no machine %q", machine)
		}
		return nil
	})
	switch {
	case err != nil || here:
		return nil, err
	case s.member:
		return nil, wire.Error(api.Errorf(api.MachineUnreachable, "the pod has left the machine that received this request; try again"))
	}
	return s.memberClient(id, machine), nil
}

// Exec runs a command in a container.
func (s *Server) Exec(ctx context.Context, stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
	first, err := stream.Receive()
	if err != nil {
		return err
	}
	start := first.GetStart()
	if start == nil || len(start.GetArgs()) == 0 {
		return wire.Error(api.Errorf(api.SpecInvalid, "name the command to run: peer exec OBJ -- COMMAND"))
	}
	p, err := s.enter(ctx, wire.KeyOf(start.GetKey()), start.GetContainer())
	if err != nil {
		return err
	}
	detail := trail.ProgramOf(start.GetArgs()) + " in container " + p.Container
	if err := s.trail.Before(ctx, audit.Of("exec", wire.KeyOf(start.GetKey()), detail)); err != nil {
		return wire.Error(err)
	}
	if p.Other != nil {
		other, err := p.Other.Exec(ctx)
		return relay(stream, other, err, first)
	}
	return s.execHere(ctx, p, start, stream)
}

func (s *Server) execHere(
	ctx context.Context, p sources.Place, start *apiv1.ExecStart, stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput],
) error {
	stdin, feed := io.Pipe()
	resize := make(chan oci.TerminalSize, 1) // the latest size; an older one is dropped
	if size := start.GetSize(); size != nil {
		resize <- oci.TerminalSize{Width: uint16(size.GetWidth()), Height: uint16(size.GetHeight())}
	}
	go receiveInput(stream, feed, resize)
	out := &execWriter{stream: stream}
	code, err := s.cfg.Runtime.Exec(ctx, p.PodID, p.Container, oci.ExecSpec{
		Args: start.GetArgs(), TTY: start.GetTty(), Stdin: stdin, Resize: resize,
		User: start.GetUser(), WorkDir: start.GetWorkdir(), Env: start.GetEnv(),
		Stdout: apiv1.ChunkWriter(func(b []byte) error { return out.send(&apiv1.ExecOutput{Stdout: b}) }),
		Stderr: apiv1.ChunkWriter(func(b []byte) error { return out.send(&apiv1.ExecOutput{Stderr: b}) }),
	})
	stdin.Close()
	if err != nil {
		return wire.Error(api.Errorf(api.Invalid, "%w", err))
	}
	return out.send(&apiv1.ExecOutput{Exited: true, ExitCode: code})
}

// receiveInput feeds a command until the client closes its input or disconnects.
func receiveInput(stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput], feed *io.PipeWriter, resize chan oci.TerminalSize) {
	defer feed.Close()
	for {
		in, err := stream.Receive()
		if err != nil || in.GetCloseStdin() {
			return
		}
		if size := in.GetResize(); size != nil {
			select {
			case <-resize:
			default:
			}
			resize <- oci.TerminalSize{Width: uint16(size.GetWidth()), Height: uint16(size.GetHeight())}
		}
		if len(in.GetStdin()) > 0 {
			if _, err := feed.Write(in.GetStdin()); err != nil {
				return
			}
		}
	}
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
		return nil, wire.Error(err)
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
		return nil, wire.Error(err)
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
		return nil, wire.Error(err)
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
