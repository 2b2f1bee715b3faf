package forks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/past"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/feature/projects/snapshots"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/sources"
	"starling.dev/starling/peer/vault"
)

// Forker answers the requests for forks.
type Forker struct {
	Read sources.Read
	// Plan is like [Writer.Commit], and changes nothing.
	Plan       func(context.Context, Change) (*apiv1.PlanResponse, error)
	Writer     Writer
	Snapshots  snapshots.Taker
	Vault      *vault.Follower
	Privileges *auth.Privileges
	Trail      *auth.Trail
	// Volumes and Backups list the earlier states of volumes.
	Volumes func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error)
	Backups func(context.Context, *apiv1.BackupsRequest) (*apiv1.BackupsResponse, error)
	// Images lists those of all reachable machines.
	Images func(context.Context, *apiv1.ImagesRequest) (*apiv1.ImagesResponse, error)
}

// draft is a fork's change set without its data.
type draft struct {
	settings fork.Fork
	existed  bool
	// oldEnd is zero unless it existed with an end.
	oldEnd time.Time
	guard  confine.Guard
	edits  []peer.Edit
	notes  []string
	// takes lists the source's volumes whose data the fork gets.
	takes []rollback.Take
	// earlier has the state that each of them gets, if the request names a time.
	earlier map[api.Key]earlierState
}

// Fork makes a fork, or changes it. If a stage fails before the write, the copies are discarded.
func (f Forker) Fork(ctx context.Context, req *apiv1.ForkRequest) (*apiv1.ForkResponse, error) {
	if req.GetLift() {
		return f.lift(ctx, req)
	}

	// 1. Check the request and the caller's rights, and read the source.
	d, err := f.draft(ctx, req)
	if err != nil {
		return nil, err
	}

	// 2. Check the room on the disks, and the change set, with the fork's quota.
	copier := f.copier(req, d.earlier)
	copies := copier.Estimate(ctx, rollback.Plan{Takes: d.takes})
	err = f.Read(ctx, func(c *peer.Core) *api.Error {
		d.chooseJobs(c, req, copies)
		return nil
	})
	if err != nil {
		return nil, err
	}
	set := d.set(req)
	plan, err := f.Plan(ctx, set)
	if err != nil {
		return nil, err
	}
	out := d.describe(plan, copies)
	if err := copier.Failed(copies); err != nil || req.GetPlanOnly() {
		return out, err
	}

	// 3. Copy the data.
	if err := f.Trail.Before(ctx, audit.Of("fork", fork.Key(req.GetSource()), detailOf(req))); err != nil {
		return nil, rpc.Error(err)
	}
	taken, marks, err := copier.Take(ctx, rollback.Plan{Takes: d.takes}, "fork-")
	if err != nil {
		return nil, err
	}

	// 4. Write the change set. The caller's leaving must not make its outcome uncertain.
	ctx = context.WithoutCancel(ctx)
	if set.Edits, err = f.withData(ctx, d, req, dataOf(marks, req.GetName())); err == nil {
		out.Applied, err = f.Writer.write(ctx, set)
	}
	if out.Applied == nil {
		copier.Discard(ctx, taken)
	}
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(d.edits, func(e peer.Edit) bool { return e.Key == secret.Key(req.GetName(), fork.LoginSecret) }) {
		out.Password = f.password(ctx, d.settings)
	}
	return out, nil
}

func (f Forker) draft(ctx context.Context, req *apiv1.ForkRequest) (d draft, err error) {
	caller := auth.CallerOf(ctx)
	if fault := cmp.Or(checkRequest(req), mayAsk(caller, req)); fault != nil {
		return d, rpc.Error(fault)
	}

	var source project
	err = f.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		if d.settings, d.existed, fault = settingsFor(c, req); fault != nil {
			return fault
		}
		source, d.guard = readProject(c, req), guardOf(c, req, d.existed)
		return source.mayCopy(caller, f.Privileges, c)
	})
	if err == nil {
		err = rpc.Error(source.reveal(ctx, f.Vault))
	}
	if err != nil {
		return d, err
	}

	err = f.Read(ctx, func(c *peer.Core) *api.Error {
		if d.existed {
			d.change(c, source)
		} else {
			d.create(c, source)
		}
		d.remark(c, req)
		d.notes = append(source.gaps, d.notes...)
		return d.chooseData(c, req, source)
	})
	if err == nil && req.GetBeforeMs() != 0 {
		err = rpc.Error(f.chooseEarlier(ctx, &d, req))
	}
	if err == nil && req.GetBeforeMs() != 0 {
		err = f.noteLostImages(ctx, &d)
	}
	return d, err
}

// guardOf returns a Guard that fails if the target of a request changes before the write.
func guardOf(c *peer.Core, req *apiv1.ForkRequest, exists bool) confine.Guard {
	unchanged := confine.Unchanged(c, []peer.Edit{{Key: fork.Key(req.GetName())}})
	return func(c *peer.Core) *api.Error {
		if fault := unchanged(c); fault != nil || exists || !isTaken(c, req.GetName()) {
			return fault
		}
		return noFork(req)
	}
}

func checkRequest(req *apiv1.ForkRequest) *api.Error {
	if err := cmp.Or(api.CheckName(req.GetSource()), api.CheckName(req.GetName())); err != nil {
		return api.Errorf(api.Invalid, "name two projects: %w", err)
	}

	switch {
	case req.GetName() == req.GetSource() || req.GetName() == api.DefaultNamespace:
		return api.Errorf(api.Invalid, "a fork of %s can't be named %s; choose a new name, such as %[1]s-copy", req.GetSource(), req.GetName())
	case req.GetBeforeMs() != 0 && req.GetData() == apiv1.ForkData_FORK_DATA_EMPTY:
		return api.Errorf(api.Invalid, "--at chooses data, and --empty takes none")
	case req.GetLifetimeMs() < 0 || req.GetSleepMs() < 0:
		return api.Errorf(api.Invalid, "--for and --sleep can't be negative")
	}
	return nil
}

// mayAsk returns an error unless a caller may have the source's secrets and data in the fork, and open the fork as the request says.
func mayAsk(caller auth.Caller, req *apiv1.ForkRequest) *api.Error {
	const because = "a fork gets the secrets and the data of its source"
	needs := []auth.Need{
		{Right: auth.Change, Namespace: req.GetName()},
		{Right: auth.Reveal, Namespace: req.GetSource(), Because: because},
		{Right: auth.Enter, Namespace: req.GetSource(), Because: because},
	}
	if req.GetPublic() || slices.ContainsFunc(req.GetAllow(), func(text string) bool { return text != none }) {
		needs = append(needs, opening(req.GetSource(), "--allow and --public take"))
	}
	return caller.May(needs...)
}

// opening returns the right that it takes to let out a source's secrets and data. Its reason begins with action.
func opening(source, action string) auth.Need {
	return auth.Need{Right: auth.Grant, Namespace: source, Because: action + " an admin of the fork's source"}
}

func (d draft) set(req *apiv1.ForkRequest) Change {
	message := "fork of " + req.GetSource()
	if d.existed && req.GetRefresh() {
		message = "refresh from " + req.GetSource()
	}

	return Change{Fork: req.GetName(), Author: req.GetAuthor(), Message: message, Edits: d.edits, Guard: d.guard, OldEnd: d.oldEnd}
}

func (d draft) describe(plan *apiv1.PlanResponse, copies []*apiv1.VolumeSnapshot) *apiv1.ForkResponse {
	out := &apiv1.ForkResponse{Existed: d.existed, Notes: d.notes, Settings: d.settings.Fields(), Volumes: copies}
	for _, o := range plan.GetObjects() {
		if key := o.GetKey(); o.GetResult() == "created" && key.GetNamespace() != "" {
			out.Objects = append(out.Objects, key)
		}
	}
	return out
}

// detailOf returns the detail of a request's record in the audit trail.
func detailOf(req *apiv1.ForkRequest) string {
	words := []string{"as " + req.GetName()}
	if req.GetRefresh() {
		words = append(words, "refresh")
	}
	if req.GetPublic() {
		words = append(words, "public")
	}
	if len(req.GetAllow()) > 0 {
		words = append(words, fmt.Sprint("allow ", req.GetAllow()))
	}
	return strings.Join(words, ", ")
}

// copier returns a Taker whose snapshots are for the fork.
func (f Forker) copier(req *apiv1.ForkRequest, earlier map[api.Key]earlierState) snapshots.Taker {
	own, fromBackup := f.Snapshots, req.GetData() == apiv1.ForkData_FORK_DATA_BACKUPS
	copier := snapshots.Taker{Failure: "can't copy %s on %s: %s", Remedy: "Nothing was changed. With --empty, a fork gets no data"}
	if fromBackup {
		copier.Failure, copier.Remedy = "can't restore the backup of %s on %s: %s", "Nothing was changed"
	}

	copier.TakeOn = func(ctx context.Context, machine string, take *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error) {
		take.Fork, take.FromBackup = req.GetName(), fromBackup
		state, isEarlier := earlier[rpc.KeyOf(take.GetKey())]
		if isEarlier {
			state.ask(take)
		}
		answer, err := own.TakeOn(ctx, machine, take)
		switch {
		case err != nil:
		case take.GetFromBackup():
			answer.Kind = string(past.Backup)
		case isEarlier && take.GetTag() == "":
			answer.Kind, answer.Name, answer.TimeMs = string(state.Kind), state.Name, state.Instant.UnixMilli()
		}
		return answer, err
	}
	copier.DiscardOn = func(ctx context.Context, d *apiv1.DiscardDataRequest) (*apiv1.DiscardDataResponse, error) {
		d.Key = rpc.KeyTo(volume.Key(req.GetName(), d.GetKey().GetName()))
		return own.DiscardOn(ctx, d)
	}
	return copier
}

// password returns that of a fork's sites, or "". A token gets none, since its output may end up in the log of a CI job.
func (f Forker) password(ctx context.Context, settings fork.Fork) string {
	key := secret.Key(settings.Name, fork.LoginSecret)
	caller := auth.CallerOf(ctx)
	if caller.User.IsToken() || auth.IsPod(caller.User) || settings.Public || len(settings.Hosts) == 0 {
		return ""
	}

	refs, _ := f.Vault.Refs(ctx, key) // without it, the command says how to reveal it
	item, _ := f.Vault.Get(key, refs.Current[fork.LoginUser])
	if item.Salted == nil {
		return ""
	}
	return item.Value()
}
