package forks

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/sources"
)

// lift makes a fork an ordinary project. Its specs regain nothing before their next apply. A deleted fork gets an empty Namespace,
// which frees its name.
func (f Forker) lift(ctx context.Context, req *apiv1.ForkRequest) (out *apiv1.ForkResponse, err error) {
	set := Change{Fork: req.GetName(), Author: req.GetAuthor(), Message: "lift the fence"}
	out = &apiv1.ForkResponse{}
	var settings fork.Fork
	err = f.Read(ctx, func(c *peer.Core) *api.Error {
		caller := auth.CallerOf(ctx)
		if fault := caller.May(auth.Need{Right: auth.Change, Namespace: req.GetName()}); fault != nil {
			return fault
		}

		if live, exists := fork.Of(c.Cluster(nil), req.GetName()); exists {
			settings, set.Edits, set.OldEnd = live, lifted(c, live), live.Ends
		} else if gone, was := sources.GoneFork(c.Incarnations, fork.Key(req.GetName())); was {
			settings, set.Edits = gone, []peer.Edit{{Kind: peer.EditApply, Key: fork.Key(gone.Name), MustNotExist: true}}
		} else {
			return api.Errorf(api.NotFound, "%s is no fork; `peer apps` shows the forks", req.GetName())
		}
		out.Notes = keepResults(c, set.Edits)
		set.Guard, out.Existed = confine.Unchanged(c, set.Edits), fork.Is(c.Cluster(nil), req.GetName())
		return caller.May(opening(settings.Source, "lifting a fence takes"))
	})
	if err != nil {
		return nil, err
	}

	out.Settings = settings.Fields()
	if req.GetPlanOnly() {
		_, err = f.Plan(ctx, set)
		return out, err
	}
	if err := f.Trail.Before(ctx, audit.Of("fork", fork.Key(settings.Source), "lift the fence of "+settings.Name)); err != nil {
		return nil, rpc.Error(err)
	}
	out.Applied, err = f.Writer.write(ctx, set)
	return out, err
}

// lifted returns the edits that remove all marks of a fork.
func lifted(c *peer.Core, settings fork.Fork) (edits []peer.Edit) {
	keys := []api.Key{fork.Key(settings.Name)} // first, since a pod without its mark can't stay in a fork
	for _, key := range append(keys, keysOf(c, settings.Name)...) {
		before := confine.Written(c, key).Clone()
		delete(before, job.FieldInherited)
		e := confine.Patch(peer.Edit{Key: key}, before, withoutSleep(confine.Unmark(key, before), settings))
		if len(e.Unset) > 0 {
			edits = append(edits, e)
		}
	}
	return edits
}
