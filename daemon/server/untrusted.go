package server

import (
	"context"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry/gather"
	"starling.dev/starling/internal/printable"
)

const (
	// listWithin is how long a member may take for a list that all machines contribute to.
	listWithin = 10 * time.Second
	// maxTunnels bounds the tunnels that a member reports. Each costs a call to its other end.
	maxTunnels = 1000
)

// confineAnswers returns the interceptor for calls to a member, which may be stolen. Its answers speak only for itself, and are safe to
// show on a terminal. Streams carry the output of its own pods, and pass unchanged.
func confineAnswers(machine string) connect.UnaryInterceptorFunc {
	return func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, req connect.AnyRequest) (connect.AnyResponse, error) {
			if limit := patienceFor(req.Any()); limit > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, limit)
				defer cancel()
			}

			res, err := next(ctx, req)
			if err != nil {
				return nil, rpc.ConfineError(err)
			}
			confineAnswer(machine, res.Any().(proto.Message)) // the service has only such answers
			return res, nil
		}
	}
}

// patienceFor returns how long a member may keep a command about all machines waiting, or 0 for other requests.
func patienceFor(request any) time.Duration {
	switch r := request.(type) {
	case *apiv1.ImagesRequest, *apiv1.VolumesRequest:
		return listWithin
	case *apiv1.TopRequest:
		return listWithin + min(time.Duration(max(r.GetWindowMs(), 0))*time.Millisecond, gather.MaxWindow)
	}
	return 0
}

func confineAnswer(machine string, answer proto.Message) {
	switch a := answer.(type) {
	case *apiv1.StatusResponse:
		a.Net = printable.Lines(a.GetNet()) // the only field that is used
		return
	case *apiv1.ImagesResponse:
		for _, image := range a.GetImages() {
			image.Machine = machine
		}
	case *apiv1.TopResponse:
		for _, usage := range a.GetContainers() {
			usage.Machine = machine
		}
		a.Machines = a.GetMachines()[:min(len(a.GetMachines()), 1)]
		for _, usage := range a.GetMachines() {
			usage.Machine = machine
		}
	case *apiv1.VolumesResponse:
		for _, data := range a.GetData() {
			data.Machine = machine
		}
	case *apiv1.TunnelsResponse:
		a.Tunnels = a.GetTunnels()[:min(len(a.GetTunnels()), maxTunnels)]
	}
	printable.Message(answer.ProtoReflect())
}
