package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/telemetry"
)

// The limits of one message from another member, after decompression. Without them, a member could take all of
// a peer's memory.
const (
	maxRequest = 4 << 20
	maxAnswer  = 32 << 20
)

// The limits of one message from a user. A change set may have 16 MiB of files, and a secret's value grows when it is encoded.
const (
	maxReadersRequest = 64 << 10
	maxWritersRequest = 64 << 20
)

// maxLocalRequest is the limit of one message on the machine's own socket.
const maxLocalRequest = 256 << 20

// NewMemberClient returns a client for another machine's API. Its connection errors name the machine.
func NewMemberClient(h *http.Client, machine string) apiv1connect.StarlingClient {
	return clientWith(h, machine, reach(machine))
}

func clientWith(h *http.Client, machine string, with ...connect.Interceptor) apiv1connect.StarlingClient {
	url, intercept := "https://"+machine, connect.WithInterceptors(with...)
	return briefClient{
		StarlingClient: apiv1connect.NewStarlingClient(h, url, intercept, connect.WithReadMaxBytes(maxAnswer)),
		measure: connect.NewClient[apiv1.MeasureRequest, apiv1.Measurements](h, url+apiv1connect.StarlingMeasureProcedure, intercept,
			connect.WithReadMaxBytes(telemetry.MaxAnswer)),
		logs: connect.NewClient[apiv1.LogsRequest, apiv1.LogLine](h, url+apiv1connect.StarlingLogsProcedure, intercept,
			connect.WithReadMaxBytes(maxAnswer), connect.WithAcceptCompression("gzip", nil, nil)),
	}
}

// briefClient has a lower limit for measurements, which a manager asks for every few seconds. It takes logs
// uncompressed, since gzip would cost more than reading them.
type briefClient struct {
	apiv1connect.StarlingClient
	measure *connect.Client[apiv1.MeasureRequest, apiv1.Measurements]
	logs    *connect.Client[apiv1.LogsRequest, apiv1.LogLine]
}

// Logs implements apiv1connect.StarlingClient.
func (c briefClient) Logs(ctx context.Context, req *apiv1.LogsRequest) (*connect.ServerStreamForClient[apiv1.LogLine], error) {
	return c.logs.CallServerStream(ctx, connect.NewRequest(req))
}

// Measure implements apiv1connect.StarlingClient.
func (c briefClient) Measure(ctx context.Context, req *apiv1.MeasureRequest) (*apiv1.Measurements, error) {
	res, err := c.measure.CallUnary(ctx, connect.NewRequest(req))
	if err != nil {
		return nil, err
	}
	return res.Msg, nil
}

func (s *Server) memberClient(id crdt.MachineID, machine string) apiv1connect.StarlingClient {
	if s.callers.isUntrusted(machine) {
		return clientWith(s.cfg.Members.HTTPClient(id), machine, confineAnswers(machine), reach(machine))
	}
	return NewMemberClient(s.cfg.Members.HTTPClient(id), machine)
}

// reach is the name of a called machine. As an interceptor, it adds the name to connection errors.
type reach string

// fault adds the machine's name to an error, unless the machine itself returned the error.
func (m reach) fault(ctx context.Context, err error) error {
	var said *connect.Error
	switch {
	case !errors.As(err, &said), errors.Is(err, io.EOF), connect.IsWireError(said), errors.Is(ctx.Err(), context.Canceled):
		return err
	case rpc.LacksCall(said):
		return connect.NewError(said.Code(), fmt.Errorf("machine %s runs an older release, which lacks this call; run `peer upgrade`", string(m)))
	case ctx.Err() != nil:
		return rpc.Error(api.Errorf(api.MachineUnreachable, "machine %s did not answer in time", string(m)))
	}
	return rpc.Error(api.Errorf(api.MachineUnreachable, "machine %s can't be reached: %w", string(m), said.Unwrap()))
}

// WrapUnary implements connect.Interceptor.
func (m reach) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, req connect.AnyRequest) (connect.AnyResponse, error) {
		res, err := next(ctx, req)
		return res, m.fault(ctx, err)
	}
}

// WrapStreamingClient implements connect.Interceptor.
func (m reach) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return func(ctx context.Context, spec connect.Spec) connect.StreamingClientConn {
		return reaching{next(ctx, spec), ctx, m}
	}
}

// WrapStreamingHandler implements connect.Interceptor.
func (m reach) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return next
}

// reaching is a stream whose connection errors name the machine.
type reaching struct {
	connect.StreamingClientConn
	ctx context.Context //nolint:containedctx // the stream's context; Receive gets none
	m   reach
}

// Receive reads from the stream.
func (r reaching) Receive(msg any) error {
	err := r.StreamingClientConn.Receive(msg)
	if r.brokeOff(err) {
		return rpc.Error(api.Errorf(api.MachineUnreachable, "the connection to machine %s was lost", string(r.m)))
	}
	return r.m.fault(r.ctx, err)
}

// brokeOff reports whether an error means that the connection has ended after the machine began to answer.
func (r reaching) brokeOff(err error) bool {
	if err == nil || errors.Is(err, io.EOF) || connect.IsWireError(err) || r.ctx.Err() != nil {
		return false
	}

	code := connect.CodeOf(err)
	badMessage := code == connect.CodeResourceExhausted || code == connect.CodeInvalidArgument
	return !badMessage && len(r.ResponseHeader()) > 0
}
