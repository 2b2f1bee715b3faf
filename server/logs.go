package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/logs"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/oci"
)

// sendLine sends a line of a log to the caller.
type sendLine = func(*apiv1.LogLine) error

// Logs sends a container's output, the merged output of several pods, or a site's access log.
func (s *Server) Logs(ctx context.Context, req *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	out.ResponseHeader().Set(apiv1.LogsHeader, "1")
	q, err := logs.Parse(req)
	switch {
	case err != nil:
	case req.GetAll() && s.member:
		err = s.sendOwnLogs(ctx, q, out.Send)
	case req.GetAll():
		err = s.sendMergedLogs(ctx, q, out.ResponseHeader(), out.Send)
	default:
		err = s.sendOneLog(ctx, req, q, out.Send)
	}

	if req.GetFollow() && isStopping(ctx) { // the caller must not take this for the end of the log
		return wire.Error(api.Errorf(api.MachineUnreachable, "the peer has stopped"))
	}
	if ctx.Err() != nil && req.GetFollow() {
		return nil
	}
	return wire.Error(err)
}

func (s *Server) sendOneLog(ctx context.Context, req *apiv1.LogsRequest, q logs.Query, send sendLine) error {
	p, err := s.locate(ctx, q.Key, q.Container)
	if err != nil && s.isSite(ctx, q.Key) {
		return s.sendAccessLog(ctx, req, q.Grep, send)
	}
	if err != nil {
		return err
	}
	if p.other != nil && q.Follow {
		return s.followOtherLog(ctx, p, q, send)
	}
	if p.other != nil {
		return s.passOneLog(ctx, p, req, send)
	}

	o := oci.LogOptions{Follow: req.GetFollow(), Previous: q.Previous, Tail: q.Tail, Since: q.Since, Grep: q.Grep}
	err = s.cfg.Runtime.Logs(ctx, p.id, p.container, o, func(l oci.LogLine) error {
		return send(&apiv1.LogLine{TimeNs: l.At.UnixNano(), Stream: l.Stream, Line: []byte(l.Text)})
	})
	if errors.Is(err, oci.ErrNoLog) {
		return api.Errorf(api.NotFound, "%s: the pod is stopped, or container %s has not run yet: %w", q.Key, p.container, err)
	}
	return err
}

// followOtherLog follows a container on another machine, also through restarts of that machine's peer.
func (s *Server) followOtherLog(ctx context.Context, first place, q logs.Query, send sendLine) error {
	return logs.Follow(ctx, first.machine, q, func(ctx context.Context, rest logs.Query, each sendLine) error {
		p, err := s.locate(ctx, q.Key, first.container)
		if api.CodeOf(err) == api.NotFound || (err == nil && p.machine != first.machine) {
			return api.Errorf(api.Invalid, "%s is no longer on %s; add --all to get its remaining and later output", q.Key, first.machine)
		}
		if err == nil {
			req := requestOf(rest)
			req.All, req.Container = false, p.container
			err = s.passOneLog(ctx, p, req, each)
		}

		if err != nil && connect.CodeOf(wire.Error(err)) == connect.CodeUnavailable {
			return api.Errorf(api.MachineUnreachable, "it can't be reached")
		}
		return err
	}, send)
}

// passOneLog passes on the output of one container from another machine.
func (s *Server) passOneLog(ctx context.Context, p place, req *apiv1.LogsRequest, send sendLine) error {
	if s.callers.isUntrusted(p.machine) {
		return passMemberLog(ctx, p, req, send)
	}
	return passLogs(ctx, p.other, req, send)
}

// passMemberLog passes on the output of one container from a machine with the rank member, which may be stolen.
func passMemberLog(ctx context.Context, p place, req *apiv1.LogsRequest, send sendLine) error {
	read := func(ctx context.Context, each sendLine) error {
		return wire.ConfineError(passLogs(ctx, p.other, req, func(l *apiv1.LogLine) error {
			if l.GetStream() != oci.Stdout && l.GetStream() != oci.Stderr {
				return fmt.Errorf("machine %s: %w", p.machine, errNoOutput)
			}
			return each(firstLine(l))
		}))
	}

	if req.GetFollow() && !req.GetPrevious() { // the container may have nothing to say
		return read(ctx, send)
	}
	return logs.BoundSilence(ctx, p.machine, read, send)
}

var errNoOutput = errors.New("it has sent a line that is no output of a container")

// firstLine returns the time, stream and text of a member's line. It ends at a line break, after which the text would seem to come
// from another pod.
func firstLine(l *apiv1.LogLine) *apiv1.LogLine {
	text, _, _ := bytes.Cut(l.GetLine(), []byte("\n"))
	return &apiv1.LogLine{TimeNs: l.GetTimeNs(), Stream: l.GetStream(), Line: text}
}

// passLogs passes on the answer of another machine.
func passLogs(ctx context.Context, other apiv1connect.StarlingClient, req *apiv1.LogsRequest, send sendLine) error {
	in, err := other.Logs(ctx, req)
	if err != nil {
		return err
	}
	defer in.Close()

	more := in.Receive()
	if (req.GetAll() || req.GetGrep() != "") && rpc.LacksFields(in, apiv1.LogsHeader) {
		if req.GetAll() {
			return logs.ErrOldRelease
		}
		return api.Errorf(api.Invalid, "the machine of %s: %w", wire.KeyOf(req.GetKey()), logs.ErrOldRelease)
	}

	for ; more; more = in.Receive() {
		if err := send(in.Msg()); err != nil {
			return err
		}
	}
	return in.Err()
}

// requestOf returns the request for a machine's part of a merged stream.
func requestOf(q logs.Query) *apiv1.LogsRequest {
	req := &apiv1.LogsRequest{
		All: true, Key: wire.KeyTo(q.Key), Labels: q.Labels, Container: q.Container, Follow: q.Follow, Previous: q.Previous, Tail: int32(q.Tail),
		SinceMs: max(0, q.Since.UnixMilli()), TailEach: q.TailEach,
	}
	if q.Grep != nil {
		req.Grep = q.Grep.String()
	}
	return req
}
