package forks

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/spec/confine"
	"starling.dev/starling/internal/spec/fork"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// lift makes a fork an ordinary project. Its specs regain nothing before their next apply.
func (f Forker) lift(ctx context.Context, req *apiv1.ForkRequest) (out *apiv1.ForkResponse, err error) {
	set := Change{Fork: req.GetName(), Author: req.GetAuthor(), Message: "lift the fence"}
	var settings fork.Fork
	err = f.Read(ctx, func(c *peer.Core) *api.Error {
		caller := access.CallerOf(ctx)
		if fault := caller.May(access.Need{Right: access.Change, Namespace: req.GetName()}); fault != nil {
			return fault
		}

		var isFork bool
		if settings, isFork = fork.Of(c.Cluster(nil), req.GetName()); !isFork {
			return api.Errorf(api.NotFound, "%s is no fork; `peer apps` shows the forks", req.GetName())
		}
		set.Edits = lifted(c, settings)
		return caller.May(opening(settings.Source, "lifting a fence takes"))
	})
	if err != nil {
		return nil, err
	}

	out = &apiv1.ForkResponse{Existed: true, Settings: settings.Fields()}
	if req.GetPlanOnly() {
		_, err = f.Plan(ctx, set)
		return out, err
	}
	if err := f.Trail.Before(ctx, audit.Of("fork", fork.Key(settings.Source), "lift the fence of "+settings.Name)); err != nil {
		return nil, wire.Error(err)
	}
	out.Applied, err = f.Write(ctx, set)
	return out, err
}

// lifted returns the edits that remove all marks of a fork.
func lifted(c *peer.Core, settings fork.Fork) (edits []peer.Edit) {
	keys := []api.Key{fork.Key(settings.Name)} // first, since a pod without its mark can't stay in a fork
	for _, o := range confine.Objects(c, settings.Name) {
		keys = append(keys, o.Key)
	}

	for _, key := range keys {
		before := confine.Written(c, key)
		if e := confine.Patch(peer.Edit{Key: key}, before, withoutSleep(confine.Unmark(before), settings)); len(e.Unset) > 0 {
			edits = append(edits, e)
		}
	}
	return edits
}
