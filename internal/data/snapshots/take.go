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
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/base/printable"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/admit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// Writer checks the caller's rights to edits, and writes them as one change set.
type Writer interface {
	Write(ctx context.Context, by, message string, edits []peer.Edit, mode admit.Mode) (*apiv1.ApplyResponse, error)
}

// Taker takes the snapshots of change sets.
type Taker struct {
	Read       sources.Read
	Changes    Writer
	Vault      admit.Vault
	Authors    access.Authors
	Privileges *access.Privileges
	// TagPrefix begins the tags of the snapshots. It is empty for those of people.
	TagPrefix string
	// TakeOn passes a request to any machine, this one included.
	TakeOn func(ctx context.Context, machine string, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error)
	// Discard deletes data on any machine, whatever the caller's rights.
	Discard func(context.Context, *apiv1.VolumeData) (*apiv1.DiscardDataResponse, error)
}

// Apply takes the snapshots that edits need. It writes the edits only if all succeed.
func (t Taker) Apply(ctx context.Context, req *apiv1.ApplyRequest, edits []peer.Edit) (*apiv1.ApplyResponse, error) {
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
	out, err := t.Changes.Write(ctx, req.GetAuthor(), req.GetMessage(), edits, admit.Apply)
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

// each calls the home of each volume, all at once. It returns the answers in the order of the volumes, with errors as problems.
func (t Taker) each(ctx context.Context, p rollback.Plan, tag string) []*apiv1.VolumeSnapshot {
	return fanout.Map(p.Takes, fanout.All, func(v rollback.Take) *apiv1.VolumeSnapshot {
		answer := &apiv1.VolumeSnapshot{Problem: v.Busy}
		if answer.Problem == "" {
			answer = t.call(ctx, v.Machine, &apiv1.TakeSnapshotRequest{Key: wire.KeyTo(v.Volume), Tag: tag})
		}
		answer.Key, answer.Machine = wire.KeyTo(v.Volume), v.Machine
		return answer
	})
}

func (t Taker) call(ctx context.Context, machine string, req *apiv1.TakeSnapshotRequest) *apiv1.VolumeSnapshot {
	answer, err := t.TakeOn(ctx, machine, req)
	if err != nil {
		return &apiv1.VolumeSnapshot{Problem: printable.Line(rpc.Message(err))}
	}
	answer.Name, answer.Problem = printable.Line(answer.GetName()), printable.Line(answer.GetProblem())
	answer.Evicts = printable.Line(answer.GetEvicts())
	return answer
}

// costWithin bounds the wait for the cost of a snapshot. The files of a volume without a size have to be counted.
const costWithin = time.Minute

// Estimate returns the cost of each snapshot, or why it would fail.
func (t Taker) Estimate(ctx context.Context, p rollback.Plan) []*apiv1.VolumeSnapshot {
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
func (t Taker) take(ctx context.Context, p rollback.Plan) (taken []*apiv1.VolumeSnapshot, marks []peer.Edit, err error) {
	if len(p.Takes) == 0 {
		return nil, nil, nil
	}
	if err := snapshotsFailed(t.Estimate(ctx, p)); err != nil { // before any long copy begins
		return nil, nil, err
	}

	tag, began := t.TagPrefix+rand.Text(), time.Now()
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
func (t Taker) discard(ctx context.Context, list []*apiv1.VolumeSnapshot) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), costWithin)
	defer cancel()
	for _, s := range list {
		if s.GetName() != "" {
			_, _ = t.Discard(ctx, &apiv1.VolumeData{Key: s.GetKey(), Machine: s.GetMachine(), Name: s.GetName()})
		}
	}
}
