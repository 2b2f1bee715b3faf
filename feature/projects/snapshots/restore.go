package snapshots

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/sources"
)

// Restorer plans the rollback of change sets together with their data.
type Restorer struct {
	Read       sources.Read
	Privileges *auth.Privileges
	// Volumes lists the data of all reachable machines.
	Volumes func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error)
}

// Plan returns the change that restores the specs and the data from before a change set with snapshots, and its description.
func (r Restorer) Plan(ctx context.Context, req *apiv1.RollbackRequest) (rollback.Change, *apiv1.RollbackWithDataResponse, error) {
	if len(req.GetOnly()) > 0 {
		return rollback.Change{}, nil, rpc.Error(api.Errorf(api.Invalid, "a rollback with data undoes a whole change set"))
	}
	data, err := r.Volumes(ctx, &apiv1.VolumesRequest{}) // first, since it takes long, and the edits must be fresh
	if err != nil {
		return rollback.Change{}, nil, err
	}

	var point rollback.Point
	var restore rollback.Restore
	now := time.Now()
	err = r.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		if point, fault = findPoint(ctx, c, req); fault != nil {
			return fault
		}
		restore, fault = rollback.WithData(c, point, rand.Text(), now)
		restore.Edits = rollback.WithVersions(c, restore.Edits)
		return cmp.Or(fault, r.Privileges.MayWrite(auth.CallerOf(ctx), c, restore.Edits))
	})
	if err != nil {
		return rollback.Change{}, nil, err
	}

	change := rollback.Change{Mode: admit.Apply, Message: "roll back change set " + point.Set + " with its data", Undoes: point.Set}
	change.Edits, change.Warnings = rollback.AsUndo(restore.Edits)
	out := restoreTo(point, restore, now)
	out.Snapshots, err = locateSnapshots(point, data)
	return change, out, rpc.Error(err)
}

// findPoint returns the point that a request names. It fails unless the caller may change its volumes.
func findPoint(ctx context.Context, c *peer.Core, req *apiv1.RollbackRequest) (p rollback.Point, fault *api.Error) {
	caller := auth.CallerOf(ctx)
	switch key := rpc.KeyOf(req.GetKey()); {
	case req.GetChangeSet() != "":
		p, fault = rollback.FindSet(c, req.GetChangeSet())
	case !caller.Has(auth.NeedFor(auth.Change, key)):
		fault = caller.May(auth.NeedFor(auth.Change, key))
	case key.Kind == "" && req.GetTo() != "":
		p, fault = projects.PointAfter(c, key.Namespace, req.GetTo())
	default:
		p, fault = rollback.Find(c, key, req.GetTo())
	}

	for _, s := range p.Snapshots {
		fault = cmp.Or(fault, caller.May(auth.NeedFor(auth.Change, s.Volume)))
	}
	return p, fault
}

func restoreTo(p rollback.Point, r rollback.Restore, now time.Time) *apiv1.RollbackWithDataResponse {
	out := &apiv1.RollbackWithDataResponse{ChangeSet: p.Set, NowMs: now.UnixMilli(), Warnings: r.Warnings}
	specs, _ := rollback.AsUndo(r.Specs)
	for _, e := range specs {
		spec := &apiv1.Outcome{Key: rpc.KeyTo(e.Key), Result: "changed", Rev: fmt.Sprint(e.Restores)}
		if e.Kind == peer.EditDelete {
			spec.Result, spec.Rev = "deleted", ""
		}
		out.Specs = append(out.Specs, spec)
	}
	for _, key := range r.Halted {
		out.Halted = append(out.Halted, rpc.KeyTo(key))
	}
	return out
}

// locateSnapshots fails unless reachable machines have all data of a point.
func locateSnapshots(p rollback.Point, all *apiv1.VolumesResponse) (list []*apiv1.VolumeSnapshot, err error) {
	for _, s := range p.Snapshots {
		i := slices.IndexFunc(all.GetData(), func(d *apiv1.VolumeData) bool {
			return rpc.KeyOf(d.GetKey()) == s.Volume && d.GetMachine() == s.Machine && d.GetBefore() == s.Set
		})
		switch {
		case i >= 0:
			name := all.GetData()[i].GetName()
			list = append(list, &apiv1.VolumeSnapshot{Key: rpc.KeyTo(s.Volume), Machine: s.Machine, Name: name, TimeMs: s.Time.UnixMilli()})
		case slices.Contains(all.GetView().GetUnreachable(), s.Machine):
			return nil, api.Errorf(api.MachineUnreachable, "the snapshot of %s is on %s, which can't be reached; nothing was changed",
				s.Volume, s.Machine)
		default:
			return nil, api.Errorf(api.NotFound, "%s no longer has the data of %s from before change set %s: it has expired, was erased, "+
				"or was restored already. Nothing was changed; `peer volume ls` lists the data that is left", s.Machine, s.Volume, s.Set)
		}
	}
	return list, nil
}
