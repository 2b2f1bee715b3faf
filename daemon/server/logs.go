package server

import (
	"context"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// Logs sends a container's output, the merged output of several pods, or a site's access log.
func (s *Server) Logs(ctx context.Context, req *apiv1.LogsRequest, out *connect.ServerStream[apiv1.LogLine]) error {
	out.ResponseHeader().Set(apiv1.LogsHeader, "1")
	out.ResponseHeader().Set(apiv1.LogsUntilHeader, "1")

	var err error
	if out.Conn().RequestHeader().Get(apiv1.LogBatchesHeader) == "" {
		err = s.sendLogs(ctx, req, out.Send)
	} else {
		err = logs.InBatches(out.Send, func(add func(*apiv1.LogLine) error) error { return s.sendLogs(ctx, req, add) })
	}

	if req.GetFollow() && isStopping(ctx) { // the caller must not take this for the end of the log
		return rpc.Error(api.Errorf(api.MachineUnreachable, "the peer has stopped"))
	}
	if ctx.Err() != nil && req.GetFollow() {
		return nil
	}
	return rpc.Error(err)
}

func (s *Server) sendLogs(ctx context.Context, req *apiv1.LogsRequest, send func(*apiv1.LogLine) error) error {
	q, err := logs.Parse(req)
	if err == nil && q.Raw && !s.forMachines {
		err = s.admitRaw(ctx, q.Key, req.GetAll())
	}

	switch {
	case err != nil:
		return err
	case req.GetAll() && s.forMachines:
		return s.mergedLogs.SendOwn(ctx, q, send)
	case req.GetAll():
		return s.mergedLogs.Send(ctx, q, send)
	}
	return s.sendOneLog(ctx, req, q, send)
}

// admitRaw treats a request for raw output as one to reveal the secrets that it may show. A merged one may show any of its namespace.
func (s *Server) admitRaw(ctx context.Context, key api.Key, merged bool) error {
	var keys []*apiv1.Key
	if key.Kind != "" {
		keys = append(keys, rpc.KeyTo(key))
	}

	err := s.read(ctx, func(c *peer.Core) *api.Error {
		for _, other := range c.Keys() {
			if merged && other.Namespace == key.Namespace && c.Catalog().Table(other.Kind).Sealed {
				keys = append(keys, rpc.KeyTo(other))
			}
		}
		return nil
	})
	if err == nil {
		err = s.checkReach(ctx, keys...)
	}
	if err != nil {
		return err
	}
	return s.trail.Before(ctx, audit.Of("reveal", key, "raw output"))
}

func (s *Server) sendOneLog(ctx context.Context, req *apiv1.LogsRequest, q logs.Query, send func(*apiv1.LogLine) error) error {
	p, err := s.locate(ctx, q.Key, q.Container)
	if err != nil && s.measurements.IsSite(ctx, q.Key) {
		return s.measurements.SendAccessLog(ctx, req, q.Grep, send)
	}
	if err != nil {
		return err
	}
	return s.singleLog.Send(ctx, p, req, q, send)
}
