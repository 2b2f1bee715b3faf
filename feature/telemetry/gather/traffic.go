package gather

import (
	"context"
	"regexp"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// followEvery is the time between two requests for the new lines of an access log. Machines learn of them as often.
const followEvery = time.Second

// IsSite reports whether a key is that of an existing site.
func (g Cluster) IsSite(ctx context.Context, key api.Key) (is bool) {
	err := g.Read(ctx, func(c *peer.Core) *api.Error {
		is = slices.ContainsFunc(c.Objects("Site"), func(o *lifecycle.Object) bool { return o.Key == key })
		return nil
	})
	return err == nil && is
}

// Traffic returns the figures of a site or a deployment. It asks no machine, and returns nil, if no site can lead to the object.
func (g Cluster) Traffic(ctx context.Context, key api.Key) (*apiv1.Traffic, error) {
	var byRevision bool
	err := g.Read(ctx, func(c *peer.Core) *api.Error {
		if slices.ContainsFunc(c.Objects("Site"), func(o *lifecycle.Object) bool { return o.Key.Namespace == key.Namespace }) {
			seen, ok := c.See(key)
			byRevision = ok && seen.Kind.Rollout != nil
		}
		return nil
	})
	if err != nil || (!byRevision && !g.IsSite(ctx, key)) {
		return nil, err
	}

	result, err := g.Gather(ctx, &apiv1.MeasureRequest{WindowMs: traffic.Memory.Milliseconds(), RequestsOf: []*apiv1.Key{rpc.KeyTo(key)}})
	if err != nil {
		return nil, err
	}
	if byRevision {
		return result.Revisions(key), nil
	}
	return result.Routes(key), nil
}

// SendAccessLog sends the requests of a site on all machines, in the order of their times.
func (g Cluster) SendAccessLog(ctx context.Context, req *apiv1.LogsRequest, grep *regexp.Regexp, send func(*apiv1.LogLine) error) error {
	key := rpc.KeyOf(req.GetKey())
	if req.GetPrevious() || req.GetContainer() != "" {
		return rpc.Error(api.Errorf(api.Invalid, "%s has no containers; leave out --previous and --container to see its requests", key))
	}

	reader := telemetry.AccessReader{Since: time.UnixMilli(req.GetSinceMs()), Tail: int(req.GetTail()), Grep: grep}
	if req.GetUntilMs() != 0 {
		reader.Until = time.UnixMilli(req.GetUntilMs())
	}

	for {
		result, err := g.Gather(ctx, &apiv1.MeasureRequest{AccessLogOf: req.GetKey(), Cursors: reader.Cursors()})
		if ctx.Err() != nil && req.GetFollow() {
			return nil
		}
		if err != nil {
			return err
		}

		for _, line := range reader.Take(result, time.Now()) {
			if err := send(line); err != nil {
				return err
			}
		}
		if !req.GetFollow() || !syncs.After(ctx, followEvery) || !g.IsSite(ctx, key) {
			return nil
		}
	}
}
