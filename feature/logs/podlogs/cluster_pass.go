package podlogs

import (
	"context"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/feature/logs"
)

// Pass passes on the answer of another machine.
func Pass(ctx context.Context, other apiv1connect.StarlingClient, req *apiv1.LogsRequest, send sendLine) error {
	return rpc.ReadLogs(ctx, other, req, func(lines []*apiv1.LogLine) error {
		for _, l := range lines {
			if err := send(l); err != nil {
				return err
			}
		}
		return nil
	})
}

// requestOf returns the request for a machine's part of a merged stream.
func requestOf(q logs.Query) *apiv1.LogsRequest {
	req := &apiv1.LogsRequest{
		All: true, Key: rpc.KeyTo(q.Key), Labels: q.Labels, Container: q.Container, Follow: q.Follow, Previous: q.Previous, Tail: int32(q.Tail),
		SinceMs: max(0, q.Since.UnixMilli()), TailEach: q.TailEach, Raw: q.Raw,
	}
	if !q.Until.IsZero() {
		req.UntilMs = q.Until.UnixMilli()
	}
	if q.Grep != nil {
		req.Grep = q.Grep.String()
	}
	return req
}
