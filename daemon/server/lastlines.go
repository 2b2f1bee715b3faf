package server

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
)

// linesWithin bounds how long a pod's machine may take to return log lines. A status without them is better
// than a late one.
const linesWithin = rpc.ConnectTime + time.Second

// lastLines returns the last lines that a pod's containers wrote, as its machine reports them. It returns nil
// if the object isn't a running pod or its machine can't be reached; `peer logs` reports the reason.
func (s *Server) lastLines(ctx context.Context, req *apiv1.StatusRequest) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, linesWithin)
	defer cancel()
	key := rpc.KeyOf(req.GetKey())
	var containers []string
	if err := s.read(ctx, func(c *peer.Core) *api.Error {
		if seen, ok := c.See(key); ok && seen.Kind.Table.HasContainers {
			containers = seen.Object.Fields.Keys("spec.containers")
		}
		return nil
	}); err != nil || len(containers) == 0 {
		return nil
	}
	p, err := s.locate(ctx, key, anyContainer)
	switch {
	case err != nil:
		return nil
	case p.Other != nil:
		theirs, err := p.Other.Status(ctx, req)
		if err != nil {
			return nil
		}
		return theirs.GetLastLines()
	}
	return s.singleLog.LastLines(ctx, p.PodID, containers, int(req.GetLines()))
}
