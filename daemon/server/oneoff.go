package server

import (
	"context"

	"connectrpc.com/connect"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/server/changes"
	"starling.dev/starling/daemon/server/oneoff"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// RunOneOff runs a command in a pod of its own, which is like those of an app.
func (s *Server) RunOneOff(ctx context.Context, stream *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
	first, err := stream.Receive()
	if err != nil {
		return err
	}
	start := first.GetStart()
	author, fault := s.authors.Of(ctx, start.GetAuthor())
	if fault != nil {
		return rpc.Error(fault)
	}

	app := rpc.KeyOf(start.GetKey())
	objects, err := editsOf(&apiv1.ApplyRequest{Edits: start.GetObjects()})
	if err != nil {
		return rpc.Error(err)
	}
	pod, err := s.oneOffs.Plan(ctx, oneoff.Request{
		App: app, Container: start.GetContainer(), Volumes: start.GetVolumes(), Image: start.GetImage(), Spec: start.GetSpec(),
		KeepsEntrypoint: start.GetKeepsEntrypoint(), HasCommand: len(start.GetArgs()) > 0, Objects: objects,
		Author: start.GetAuthor(), Confirmed: start.GetConfirmed(),
	})
	if err != nil {
		return err
	}
	if err := s.trail.Before(ctx, audit.Of("run", app, describeOneOff(start, pod))); err != nil {
		return rpc.Error(err)
	}

	return s.oneOffs.Hold(ctx, author, pod, func() error {
		place, err := s.locate(ctx, pod.Key, pod.Container)
		if err != nil {
			return err
		}
		start.Key, start.Container = rpc.KeyTo(pod.Key), pod.Container
		start.Spec, start.Objects = nil, nil // the pod's machine gets no secret that way
		if err := stream.Send(&apiv1.ExecOutput{Pod: start.GetKey(), Unmounted: pod.Unmounted}); err != nil {
			return err
		}
		return s.execAt(ctx, place, start, stream)
	})
}

// applyOneOff writes the pod of a command and its objects, with the checks of any apply.
func (s *Server) applyOneOff(ctx context.Context, r oneoff.Request, edits []peer.Edit) (*apiv1.ApplyResponse, error) {
	set := changes.Set{Author: r.Author, Message: "one-off command of " + r.App.String(), Edits: edits, Authored: true, OneOff: true}
	set.Consent.Confirmed = r.Confirmed
	return s.changes.Write(ctx, set)
}

// describeOneOff returns the detail of a command's record in the audit trail.
func describeOneOff(start *apiv1.ExecStart, pod oneoff.Pod) string {
	detail := auth.ProgramOf(start.GetArgs()) + " in container " + pod.Container + " of " + pod.Key.String()
	if start.GetVolumes() {
		detail += ", with volumes"
	}
	return detail
}

// SweepOneOffs deletes the pods of one-off commands that have lost their connections, until the context ends.
func SweepOneOffs(ctx context.Context, s *Server) error {
	return s.oneOffs.Run(ctx, s.cfg.Driver.Turned)
}
