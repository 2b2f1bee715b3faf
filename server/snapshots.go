package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/base/printable"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
	"starling.dev/starling/vault"
	"starling.dev/starling/volumes"
)

// TakeSnapshot takes a snapshot of a volume whose home is this machine, or says what that would cost.
func (s *Server) TakeSnapshot(ctx context.Context, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error) {
	key := wire.KeyOf(req.GetKey())
	if req.GetTag() != "" {
		kept, err := volumes.TakeSnapshot(ctx, s.cfg.Volumes, key, req.GetTag())
		return &apiv1.VolumeSnapshot{Name: kept.Name, TimeMs: kept.Time.UnixMilli()}, wire.Error(err)
	}

	cost, err := volumes.SnapshotCost(ctx, s.cfg.Volumes, key)
	out := &apiv1.VolumeSnapshot{Used: cost.Used, Copied: cost.Copied, Needs: cost.Needs, Spare: cost.Spare, Evicts: cost.Evicts}
	return out, wire.Error(err)
}

func planSnapshots(c *peer.Core, req *apiv1.ApplyRequest, plans []peer.ObjectPlan) rollback.Plan {
	if req.GetNoSnapshot() {
		return rollback.Plan{}
	}
	return rollback.NewPlan(c, plans, req.GetSnapshot())
}

// snapshotter takes the snapshots of change sets.
type snapshotter struct{ s *Server }

// suggest adds a hint to the plan of each workload that gets a new image, if that may change data without a snapshot.
// A caller who may not take all of these snapshots gets no hint.
func (t snapshotter) suggest(caller access.Caller, c *peer.Core, plans []peer.ObjectPlan, taken rollback.Plan, out *apiv1.PlanResponse) {
	for i, p := range plans {
		var names []string
		var wanted rollback.Plan
		for _, key := range taken.AtRisk(c, p) {
			names = append(names, key.String())
			wanted.Takes = append(wanted.Takes, rollback.Take{Volume: key})
		}
		if len(names) > 0 && t.s.privileges.MayWrite(caller, c, wanted.Marks()) == nil {
			hint := fmt.Sprintf("the new image may change the data in %s; with --snapshot, `peer rollback --with-data` can undo that",
				finding.List(names))
			out.Objects[i].Concerns = append(out.Objects[i].Concerns, hint)
		}
	}
}

// write takes the snapshots that edits need. It writes the edits only if all succeed.
func (t snapshotter) write(ctx context.Context, req *apiv1.ApplyRequest, edits []peer.Edit) (*apiv1.ApplyResponse, error) {
	plan, err := t.plan(ctx, req, edits)
	if err != nil {
		return nil, err
	}
	taken, marks, err := t.take(ctx, plan)
	if err != nil {
		return nil, err
	}

	edits = append(marks, edits...)
	for i, e := range edits {
		edits[i].Base = cmp.Or(e.Base, plan.Heads[e.Key])
	}
	out, err := t.s.changes.Write(ctx, req.GetAuthor(), req.GetMessage(), edits, admit.Apply)
	if err != nil {
		if ctx.Err() == nil { // otherwise the change may have been written
			t.discard(ctx, taken)
		}
		return nil, err
	}
	out.Snapshots, out.Warnings = taken, append(out.Warnings, plan.Warnings...)
	for _, o := range out.GetOutcomes() {
		o.Result = plan.Result(wire.KeyOf(o.GetKey()), o.GetResult())
	}
	out.Outcomes = slices.DeleteFunc(out.Outcomes, func(o *apiv1.Outcome) bool { return o.GetResult() == "" })
	return out, nil
}

// plan returns the snapshots that edits need. If there are any, it also checks that the edits would be accepted.
func (t snapshotter) plan(ctx context.Context, req *apiv1.ApplyRequest, edits []peer.Edit) (p rollback.Plan, err error) {
	if req.GetSnapshot() && req.GetNoSnapshot() {
		return p, wire.Error(api.Errorf(api.Invalid, "the request asks for snapshots and for none"))
	}
	needed := req.GetSnapshot()
	if !needed && !req.GetNoSnapshot() && slices.ContainsFunc(edits, func(e peer.Edit) bool { return rollback.IsWorkload(e.Key) }) {
		err = t.s.read(ctx, func(c *peer.Core) *api.Error {
			needed = rollback.AnyAlways(c)
			return nil
		})
	}
	if err != nil || !needed {
		return p, err
	}

	caller := access.CallerOf(ctx)
	who, fault := t.s.authors.Of(ctx, req.GetAuthor())
	if fault = cmp.Or(fault, caller.MayEdit(edits)); fault != nil {
		return p, wire.Error(fault)
	}
	prepared, err := admit.Prepare(ctx, admit.Secrets{Vault: t.s.cfg.Vault, Random: vault.Random}, edits, admit.Plan)
	if err != nil {
		return p, wire.Error(err)
	}
	err = t.s.read(ctx, func(c *peer.Core) *api.Error {
		plans, fault := c.Plan(who, prepared.Edits)
		if p = planSnapshots(c, req, plans); fault != nil || len(p.Takes) == 0 {
			return fault
		}
		return cmp.Or(t.s.privileges.MayWeaken(caller, c, prepared.Edits), t.mayMark(caller, c, who, p, prepared.Edits))
	})
	return p, err
}

// mayMark fails unless the caller may record the snapshots of a plan beside some edits, and all peers understand that.
func (t snapshotter) mayMark(caller access.Caller, c *peer.Core, author string, p rollback.Plan, edits []peer.Edit) *api.Error {
	if len(p.Takes) == 0 {
		return nil
	}
	if fault := t.s.privileges.MayWrite(caller, c, p.Marks()); fault != nil {
		return api.Errorf(api.Forbidden, "can't take the snapshots: %s\nTo go on without them, apply or deploy with --snapshot=false", fault)
	}
	_, fault := c.Plan(author, append(p.Marks(), edits...))
	return fault
}

// each calls the home of each volume, all at once. It returns the answers in the order of the volumes, with errors as problems.
func (t snapshotter) each(ctx context.Context, p rollback.Plan, tag string) []*apiv1.VolumeSnapshot {
	return fanout.Map(p.Takes, fanout.All, func(v rollback.Take) *apiv1.VolumeSnapshot {
		answer := &apiv1.VolumeSnapshot{Problem: v.Busy}
		if answer.Problem == "" {
			answer = t.call(ctx, v.Machine, &apiv1.TakeSnapshotRequest{Key: wire.KeyTo(v.Volume), Tag: tag})
		}
		answer.Key, answer.Machine = wire.KeyTo(v.Volume), v.Machine
		return answer
	})
}

func (t snapshotter) call(ctx context.Context, machine string, req *apiv1.TakeSnapshotRequest) (answer *apiv1.VolumeSnapshot) {
	other, err := t.s.elsewhere(ctx, machine)
	switch {
	case other != nil:
		answer, err = other.TakeSnapshot(ctx, req)
	case err == nil:
		answer, err = t.s.TakeSnapshot(ctx, req)
	}

	if known, ok := errors.AsType[*connect.Error](err); ok {
		return &apiv1.VolumeSnapshot{Problem: printable.Line(known.Message())}
	}
	if err != nil {
		return &apiv1.VolumeSnapshot{Problem: printable.Line(err.Error())}
	}
	answer.Name, answer.Problem = printable.Line(answer.GetName()), printable.Line(answer.GetProblem())
	answer.Evicts = printable.Line(answer.GetEvicts())
	return answer
}

// costWithin bounds the wait for the cost of a snapshot. The files of a volume without a size have to be counted.
const costWithin = time.Minute

// estimate returns the cost of each snapshot, or why it would fail.
func (t snapshotter) estimate(ctx context.Context, p rollback.Plan) []*apiv1.VolumeSnapshot {
	if len(p.Takes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, costWithin)
	defer cancel()
	list := t.each(ctx, p, "")
	checkRoom(list)
	return list
}

// checkRoom gives a problem to the snapshots that don't fit their machine together.
func checkRoom(list []*apiv1.VolumeSnapshot) {
	needs := map[string]int64{}
	for _, s := range list {
		needs[s.GetMachine()] += s.GetNeeds()
	}
	for _, s := range list {
		if all := needs[s.GetMachine()]; s.GetProblem() == "" && all > s.GetSpare() {
			s.Problem = fmt.Sprintf("the snapshots there need %dMi, and the disk can spare %dMi", all>>20+1, s.GetSpare()>>20)
		}
	}
}

// take takes all snapshots or none. It returns them with the edits that record them.
func (t snapshotter) take(ctx context.Context, p rollback.Plan) (taken []*apiv1.VolumeSnapshot, marks []peer.Edit, err error) {
	if len(p.Takes) == 0 {
		return nil, nil, nil
	}
	if err := snapshotsFailed(t.estimate(ctx, p)); err != nil { // before any long copy begins
		return nil, nil, err
	}

	tag, began := rand.Text(), time.Now()
	taken = t.each(ctx, p, tag)
	if err := snapshotsFailed(taken); err != nil {
		t.discard(ctx, taken)
		return nil, nil, err
	}
	for i, s := range taken {
		s.TimeMs = min(max(s.GetTimeMs(), began.UnixMilli()), time.Now().UnixMilli()) // its machine may lie, or have a wrong clock
		marks = append(marks, p.Takes[i].Mark(tag, time.UnixMilli(s.GetTimeMs())))
	}
	return taken, marks, nil
}

func snapshotsFailed(list []*apiv1.VolumeSnapshot) error {
	var problems []string
	for _, s := range list {
		if s.GetProblem() != "" {
			problems = append(problems, fmt.Sprintf("can't take a snapshot of %s on %s: %s", wire.KeyOf(s.GetKey()), s.GetMachine(), s.GetProblem()))
		}
	}
	if len(problems) == 0 {
		return nil
	}
	const remedy = "Nothing was changed. `peer volume discard` makes room. To go on without snapshots, apply or deploy with --snapshot=false"
	return wire.Error(api.Errorf(api.SnapshotFailed, "%s\n%s", strings.Join(problems, "\n"), remedy))
}

// discard deletes the snapshots of a change set that was not written. Those that it misses expire. It acts as the peer, since the
// caller may have lost the right to the volumes meanwhile.
func (t snapshotter) discard(ctx context.Context, list []*apiv1.VolumeSnapshot) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), costWithin)
	defer cancel()
	for _, s := range list {
		if s.GetName() != "" {
			_, _ = t.s.discardData(ctx, &apiv1.VolumeData{Key: s.GetKey(), Machine: s.GetMachine(), Name: s.GetName()})
		}
	}
}
