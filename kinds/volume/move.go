package volume

import (
	"context"
	"errors"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// This file has the steps of a [move].

// roundsAhead is the number of rounds while the pods run. Each one sends the changes during the one before.
const roundsAhead = 3

func sendAhead(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[sendReads](in.Fields)
	if r.Target == in.Machine || r.Target == "" {
		return nil, nil
	}

	v := r.volume(in)
	s := host.Send{To: r.Target, Purpose: host.SendAhead, Images: r.Images, Pods: append([]string{}, r.Pods.Value...)}
	if slices.Contains(r.Assigned, r.Target) { // a failover may need its copy; other rounds need no room for a snapshot
		s.Purpose = host.SendCopy
	}

	out := sendStatus{Full: codec.Decode[sendStatus](in.Previous).Full}
	for range roundsAhead {
		_, err := h.Volumes().Send(ctx, v, s)
		out.Full = noteRoom(out.Full, s.To, err)
		if err != nil {
			code := api.StepFailed
			if known, ok := errors.AsType[*api.Error](err); ok {
				code = known.Code
			}
			return nil, &lifecycle.Error{Code: code, Message: err.Error(), Outputs: codec.Encode(out)} // the pods return
		}
	}
	out.Sent = []string{s.To, v.Claim.Version(v.ID)}
	return codec.Encode(out), nil
}

func vacate(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	pods := codec.Decode[vacateReads](in.Fields).Running
	if len(pods) == 0 {
		return nil, nil
	}

	wait := &lifecycle.Pending{Message: "the last round of the move waits until " + pods[0] + " has stopped"}
	for _, user := range v.Cluster().Users(in.Key) {
		wait.Patience = max(wait.Patience, maintenance.StopTime(v.Cluster(), user))
	}
	return nil, wait
}

func transfer(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[transferReads](in.Fields)
	v := r.volume(in)
	c, err := h.Volumes().Send(ctx, v, host.Send{To: r.Target, Purpose: host.SendLast})
	if c.Compare(v.Claim) > 0 { // by this attempt, or by one whose result was lost
		return codec.Encode(claimOn(in.Machine, c)), nil
	}
	return nil, err
}
