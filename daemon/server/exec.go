package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/sources"
)

// Exec runs a command in a container.
func (s *Server) Exec(ctx context.Context, stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
	first, err := stream.Receive()
	if err != nil {
		return err
	}
	start := first.GetStart()
	if start == nil || (len(start.GetArgs()) == 0 && !s.forMachines) { // a one-off command may have none
		return rpc.Error(api.Errorf(api.SpecInvalid, "name the command to run: peer exec OBJ -- COMMAND"))
	}
	p, err := s.enter(ctx, rpc.KeyOf(start.GetKey()), start.GetContainer())
	if err != nil {
		return err
	}
	detail := auth.ProgramOf(start.GetArgs()) + " in container " + p.Container
	if err := s.trail.Before(ctx, audit.Of("exec", rpc.KeyOf(start.GetKey()), detail)); err != nil {
		return rpc.Error(err)
	}
	return s.execAt(ctx, p, start, stream)
}

// execAt runs a command on this machine, or passes it on to that of the pod.
func (s *Server) execAt(
	ctx context.Context, p sources.Place, start *apiv1.ExecStart, stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput],
) error {
	if p.Other != nil {
		other, err := p.Other.Exec(ctx)
		return relay(stream, other, err, &apiv1.ExecInput{Start: start})
	}

	stdin, feed := io.Pipe()
	resize := make(chan oci.TerminalSize, 1) // the latest size; an older one is dropped
	if size := start.GetSize(); size != nil {
		resize <- oci.TerminalSize{Width: uint16(size.GetWidth()), Height: uint16(size.GetHeight())}
	}
	signals := make(chan string, 1) // one may arrive before the command has started; further ones are dropped until then
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	go func() {
		if receiveInput(stream.Receive, feed, resize, signals) != nil {
			kill()
		}
	}()
	out := &execWriter{stream: stream}
	code, err := s.cfg.Runtime.Exec(ctx, p.PodID, p.Container, oci.ExecSpec{
		Args: start.GetArgs(), TTY: start.GetTty(), Stdin: stdin, Resize: resize, Signals: signals,
		User: start.GetUser(), WorkDir: start.GetWorkdir(), Env: start.GetEnv(), ReplacesLast: start.GetKeepsEntrypoint(),
		Stdout: apiv1.ChunkWriter(func(b []byte) error { return out.send(&apiv1.ExecOutput{Stdout: b}) }),
		Stderr: apiv1.ChunkWriter(func(b []byte) error { return out.send(&apiv1.ExecOutput{Stderr: b}) }),
	})
	stdin.Close()
	if errors.Is(err, oci.ErrNotRunning) {
		key := rpc.KeyOf(start.GetKey())
		err = fmt.Errorf("container %s of %s: %w; see `peer why %s`", p.Container, key, err, key)
	}
	if err != nil {
		return rpc.Error(api.Errorf(api.Invalid, "%w", err))
	}
	return out.send(&apiv1.ExecOutput{Exited: true, ExitCode: code})
}

// receiveInput feeds a command until the call ends. Signals may follow the end of the input. If the call breaks, it returns the error
// and leaves feed open, or the command would take a part of its input for the whole.
func receiveInput(
	receive func() (*apiv1.ExecInput, error), feed *io.PipeWriter, resize chan oci.TerminalSize, signals chan<- string,
) error {
	for {
		in, err := receive()
		if errors.Is(err, io.EOF) {
			return feed.Close()
		}
		if err != nil {
			return err
		}

		if in.GetCloseStdin() {
			feed.Close()
		}
		if name := in.GetSignal(); name != "" {
			select {
			case signals <- name:
			default:
			}
		}
		if size := in.GetResize(); size != nil {
			select {
			case <-resize:
			default:
			}
			resize <- oci.TerminalSize{Width: uint16(size.GetWidth()), Height: uint16(size.GetHeight())}
		}
		if len(in.GetStdin()) > 0 {
			_, _ = feed.Write(in.GetStdin()) // it fails once the input or the command has ended
		}
	}
}

// execWriter sends a command's output. A stream takes one message at a time.
type execWriter struct {
	mu     sync.Mutex // guards sending on stream
	stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]
}

func (w *execWriter) send(m *apiv1.ExecOutput) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stream.Send(m)
}
