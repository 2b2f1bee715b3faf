package snapshots

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/past"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/host"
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
	Taker   Taker
}

// Plan returns the change that restores the specs and the data from before a change set with snapshots, and its description.
// With prepare, the timed snapshots among them become data that their volumes can continue from.
func (r Restorer) Plan(
	ctx context.Context, req *apiv1.RollbackRequest, prepare bool,
) (rollback.Change, *apiv1.RollbackWithDataResponse, error) {
	if len(req.GetOnly()) > 0 {
		return rollback.Change{}, nil, rpc.Error(api.Errorf(api.Invalid, "a rollback with data undoes a whole change set"))
	}
	set, located, err := r.locate(ctx, req, prepare) // first, since it takes long, and the edits must be fresh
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
		if point.Set != set {
			return api.Errorf(api.Conflict, "another change has taken snapshots meanwhile; nothing was changed")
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
	out.Snapshots = located
	return change, out, nil
}

// locate returns the change set that a request names, and its snapshots.
func (r Restorer) locate(ctx context.Context, req *apiv1.RollbackRequest, prepare bool) (string, []*apiv1.VolumeSnapshot, error) {
	var point rollback.Point
	err := r.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		if point, fault = findPoint(ctx, c, req); fault != nil {
			return fault
		}
		restore, fault := rollback.WithData(c, point, "", time.Now())
		return cmp.Or(fault, r.Privileges.MayWrite(auth.CallerOf(ctx), c, restore.Edits))
	})
	if err != nil {
		return "", nil, err
	}

	var list []*apiv1.VolumeSnapshot
	for _, s := range point.Snapshots {
		all, err := r.Volumes(ctx, &apiv1.VolumesRequest{PastOf: rpc.KeyTo(s.Volume)})
		if err != nil {
			return "", nil, err
		}
		found, err := locateSnapshot(s, all)
		if err != nil {
			return "", nil, rpc.Error(err)
		}
		list = append(list, found)
	}

	for i, s := range list {
		if !prepare || s.GetKind() != string(past.Timed) {
			continue
		}
		tag := strings.TrimPrefix(point.Snapshots[i].From, host.FromSnapshot)
		keep := &apiv1.TakeSnapshotRequest{Key: s.GetKey(), Data: s.GetName(), Tag: tag}
		if _, err := r.Taker.TakeOn(ctx, s.GetMachine(), keep); err != nil {
			const format = "can't copy the snapshot of %s on %s: %s; nothing was changed"
			return "", nil, rpc.Error(api.Errorf(api.SnapshotFailed, format, rpc.KeyOf(s.GetKey()), s.GetMachine(), rpc.Message(err)))
		}
	}
	return point.Set, list, nil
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
	if fault == nil && p.IsRestore() && req.GetChangeSet() == "" && req.GetTo() == "" { // a pipeline may repeat a command
		const format = "the last change with snapshots is a rollback with data already; nothing was changed. " +
			"To undo that, run `peer rollback %s --with-data`"
		return p, api.Errorf(api.Invalid, format, p.Set)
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

// locateSnapshot finds a snapshot among the data of its volume.
func locateSnapshot(s rollback.Snapshot, all *apiv1.VolumesResponse) (*apiv1.VolumeSnapshot, error) {
	state, found := past.Preceding(past.List(all.GetData(), nil), s.Machine, s.Set)
	switch {
	case found:
		return &apiv1.VolumeSnapshot{
			Key: rpc.KeyTo(s.Volume), Machine: s.Machine, Name: state.Name, Kind: string(state.Kind), TimeMs: s.Time.UnixMilli(),
		}, nil
	case slices.Contains(all.GetView().GetUnreachable(), s.Machine):
		const format = "the snapshot of %s is on %s, which can't be reached; nothing was changed"
		return nil, api.Errorf(api.MachineUnreachable, format, s.Volume, s.Machine)
	}
	return nil, api.Errorf(api.NotFound, "%s no longer has the data of %s from before change set %s: it has expired, was erased, "+
		"or was restored already. Nothing was changed; `peer volume history` lists the data that is left", s.Machine, s.Volume, s.Set)
}
