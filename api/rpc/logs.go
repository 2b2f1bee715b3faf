package rpc

import (
	"context"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// WithLogBatches returns a context whose call of Logs accepts batches.
func WithLogBatches(ctx context.Context) context.Context {
	ctx, call := connect.NewClientContext(ctx)
	call.RequestHeader().Set(apiv1.LogBatchesHeader, "1")
	return ctx
}

// ReadLogs calls Logs, and passes the lines of each message to each. It ends at the first error of each.
func ReadLogs(ctx context.Context, peer apiv1connect.StarlingClient, req *apiv1.LogsRequest, each func([]*apiv1.LogLine) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in, err := peer.Logs(WithLogBatches(ctx), req)
	if err != nil {
		return err
	}
	defer in.Close()

	for in.Receive() {
		lines, err := in.Msg().Unpack()
		if err != nil {
			return err
		}
		if err := each(lines); err != nil {
			return err
		}
	}
	return in.Err()
}
