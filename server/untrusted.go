package server

import (
	"context"
	"slices"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/printable"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/internal/telemetry/gather"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes/record"
)

const (
	// listWithin is how long a member may take for a list that all machines contribute to.
	listWithin = 10 * time.Second
	// maxTunnels bounds the tunnels that a member reports. Each costs a call to its other end.
	maxTunnels = 1000
)

// isUntrusted reports whether a machine has the rank member.
func (c callers) isUntrusted(machine string) bool {
	if c.trust == nil {
		return false
	}
	m, _ := c.trust().ByName(machine)
	return m.Member
}

// confined returns the interceptor for calls to a member, which may be stolen. Its answers speak only for itself, and are safe to
// show on a terminal. Streams carry the output of its own pods, and pass unchanged.
func confined(machine string) connect.UnaryInterceptorFunc {
	return func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, req connect.AnyRequest) (connect.AnyResponse, error) {
			if limit := patienceFor(req.Any()); limit > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, limit)
				defer cancel()
			}

			res, err := next(ctx, req)
			if err != nil {
				return nil, wire.ConfineError(err)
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

// claim is a machine's statement about an object.
type claim interface {
	GetKey() *apiv1.Key
	GetMachine() string
}

// doubts reports whether the claims of a machine need a check. The answer to another machine has only this one's claims.
func (s *Server) doubts(machine string) bool { return !s.member && s.callers.isUntrusted(machine) }

// withoutFalseClaims drops the statements by which members claim to host an object that is placed elsewhere. hosts selects those.
func withoutFalseClaims[T claim](
	ctx context.Context, read sources.Read, doubts func(machine string) bool, list []T, hosts func(T) bool,
) ([]T, error) {
	doubtful := func(item T) bool { return hosts(item) && doubts(item.GetMachine()) }
	if !slices.ContainsFunc(list, doubtful) {
		return list, nil
	}

	placed := map[api.Key]string{}
	err := read(ctx, func(c *peer.Core) *api.Error {
		for _, o := range slices.Concat(c.Cluster(nil).Objects("Pod"), c.Cluster(nil).Objects("Volume")) {
			placed[o.Key] = sources.PlacedOn(o)
		}
		return nil
	})
	return slices.DeleteFunc(list, func(item T) bool { return doubtful(item) && placed[wire.KeyOf(item.GetKey())] != item.GetMachine() }), err
}

// isHome reports whether data is a volume's current one, or is being sent as such.
func isHome(d *apiv1.VolumeData) bool {
	return d.GetRole() == string(record.Home) || d.GetSendingTo() != ""
}
