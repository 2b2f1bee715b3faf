package podlogs

import (
	"context"
	"errors"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/peer/sources"
)

// sendLine sends a line of a log to the caller.
type sendLine = func(*apiv1.LogLine) error

// ClusterRuntime reads the logs of this machine's containers.
type ClusterRuntime interface {
	Logs(ctx context.Context, podID, container string, o oci.LogOptions, each func(oci.LogLine) error) error
}

// Single reads the output of one container, on any machine.
type Single struct {
	Runtime ClusterRuntime
	// Own knows the credentials of this machine's pods. It may be nil if the machine has no logs.
	Own *Store
	// Locate finds a container of a pod.
	Locate func(ctx context.Context, pod api.Key, container string) (sources.Place, error)
	// Untrusted reports whether a machine has the rank member.
	Untrusted func(machine string) bool
}

// Send sends the output of the container at a place. q is the parsed request.
func (s Single) Send(ctx context.Context, p sources.Place, req *apiv1.LogsRequest, q logs.Query, send sendLine) error {
	if p.Other != nil && q.Follow {
		return s.followOtherLog(ctx, p, q, send)
	}
	if p.Other != nil {
		return s.passOneLog(ctx, p, req, send)
	}

	o := oci.LogOptions{Follow: req.GetFollow(), Previous: q.Previous, Tail: q.Tail, Since: q.Since, Until: q.Until, Grep: q.Grep}
	err := s.read(ctx, p.PodID, p.Container, o, q.Raw, func(l oci.LogLine) error {
		return send(&apiv1.LogLine{TimeNs: l.At.UnixNano(), Stream: l.Stream, Line: []byte(l.Text)})
	})
	if errors.Is(err, oci.ErrNoLog) {
		return api.Errorf(api.NotFound, "%s: the pod is stopped, or container %s has not run yet: %w", q.Key, p.Container, err)
	}
	return err
}

// read reads the log of a container on this machine. Unless raw is set, it masks the pod's credentials.
func (s Single) read(ctx context.Context, podID, container string, o oci.LogOptions, raw bool, each func(oci.LogLine) error) (err error) {
	if !raw && s.Own != nil {
		o.Mask, err = s.Own.Mask(ctx, podID)
	}
	if err != nil {
		return err
	}
	return s.Runtime.Logs(ctx, podID, container, o, each)
}

// followOtherLog follows a container on another machine, also through restarts of that machine's peer.
func (s Single) followOtherLog(ctx context.Context, first sources.Place, q logs.Query, send sendLine) error {
	return logs.Follow(ctx, first.Machine, q, func(ctx context.Context, rest logs.Query, each sendLine) error {
		p, err := s.Locate(ctx, q.Key, first.Container)
		if api.CodeOf(err) == api.NotFound || (err == nil && p.Machine != first.Machine) {
			return api.Errorf(api.Invalid, "%s is no longer on %s; add --all to get its remaining and later output", q.Key, first.Machine)
		}
		if err == nil {
			req := requestOf(rest)
			req.All, req.Container = false, p.Container
			err = s.passOneLog(ctx, p, req, each)
		}

		if err != nil && connect.CodeOf(rpc.Error(err)) == connect.CodeUnavailable {
			return api.Errorf(api.MachineUnreachable, "it can't be reached")
		}
		return err
	}, send)
}

// passOneLog passes on the output of one container from another machine.
func (s Single) passOneLog(ctx context.Context, p sources.Place, req *apiv1.LogsRequest, send sendLine) error {
	if s.Untrusted(p.Machine) {
		return passMemberLog(ctx, p, req, send)
	}
	return Pass(ctx, p.Other, req, send)
}

// maxLines bounds the number of lines per container.
const maxLines = 100

// LastLines returns the last n lines of each of some containers of a pod on this machine.
func (s Single) LastLines(ctx context.Context, podID string, containers []string, n int) (lines []string) {
	for _, name := range containers {
		shown := ""
		if len(containers) > 1 {
			shown = name + ": "
		}
		o := oci.LogOptions{Tail: min(n, maxLines)}
		err := s.read(ctx, podID, name, o, false, func(l oci.LogLine) error {
			lines = append(lines, shown+l.Text)
			return nil
		})
		if err != nil {
			continue // it hasn't written anything yet
		}
	}
	return lines
}
