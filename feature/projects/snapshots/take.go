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
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
)

// Plan returns the snapshots for a change set with these plans; see [rollback.NewPlan].
func Plan(c *peer.Core, plans []peer.ObjectPlan, asked bool) rollback.Plan {
	return rollback.NewPlan(c, plans, asked, projects.NeverServed)
}

// Taker takes the snapshots of change sets. It checks no rights.
type Taker struct {
	// TakeOn passes a request to any machine, this one included.
	TakeOn func(ctx context.Context, machine string, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error)
	// DiscardOn deletes data on any machine, whatever the caller's rights.
	DiscardOn func(context.Context, *apiv1.DiscardDataRequest) (*apiv1.DiscardDataResponse, error)
	// Failure words the problem of one volume, with its key, its machine and the cause. Remedy follows all. Both are optional.
	Failure, Remedy string
}

// each calls the home of each volume, all at once. It returns the answers in the order of the volumes, with errors as problems.
// A timed snapshot that fails has none.
func (t Taker) each(ctx context.Context, p rollback.Plan, tag string) []*apiv1.VolumeSnapshot {
	answers := syncs.Map(p.Takes, syncs.All, func(v rollback.Take) *apiv1.VolumeSnapshot {
		answer := &apiv1.VolumeSnapshot{Problem: v.Busy}
		if answer.Problem == "" {
			answer = t.call(ctx, v.Machine, &apiv1.TakeSnapshotRequest{Key: rpc.KeyTo(v.Volume), Tag: v.Tag(tag), Timed: v.Timed})
		}
		if v.Timed && answer.Problem != "" {
			return nil
		}
		if v.Retries != "" {
			answer.Evicts = "" // the home has assumed a first attempt
		}
		answer.Key, answer.Machine = rpc.KeyTo(v.Volume), v.Machine
		return answer
	})
	return slices.DeleteFunc(answers, func(s *apiv1.VolumeSnapshot) bool { return s == nil })
}

// Lacks returns the condition that a list has no snapshot of a volume.
func Lacks(list []*apiv1.VolumeSnapshot) func(api.Key) bool {
	return func(key api.Key) bool {
		return !slices.ContainsFunc(list, func(s *apiv1.VolumeSnapshot) bool { return rpc.KeyOf(s.GetKey()) == key })
	}
}

// timedWithin bounds how long a change set waits for a timed snapshot.
const timedWithin = 20 * time.Second

func (t Taker) call(ctx context.Context, machine string, req *apiv1.TakeSnapshotRequest) *apiv1.VolumeSnapshot {
	if req.GetTimed() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timedWithin)
		defer cancel()
	}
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
		if all := needs[s.GetMachine()]; s.GetProblem() == "" && s.GetNeeds() > 0 && all > s.GetSpare() {
			s.Problem = fmt.Sprintf("the snapshots there need %dMi, and the disk can spare %dMi", all>>20+1, s.GetSpare()>>20)
		}
	}
}

// Take takes all snapshots or none, but for the timed ones. It returns them with the edits that record them.
// prefix begins their tag.
func (t Taker) Take(ctx context.Context, p rollback.Plan, prefix string) (taken []*apiv1.VolumeSnapshot, marks []peer.Edit, err error) {
	if len(p.Takes) == 0 {
		return nil, nil, nil
	}
	needed := p.WithoutTimed(func(api.Key) bool { return true })
	if err := t.Failed(t.Estimate(ctx, needed)); err != nil { // before any long copy begins
		return nil, nil, err
	}

	tag, began := prefix+rand.Text(), time.Now()
	taken = t.each(ctx, p, tag)
	if err := t.Failed(taken); err != nil {
		t.Discard(ctx, taken)
		return nil, nil, err
	}
	p = p.WithoutTimed(Lacks(taken))
	for i, s := range taken {
		s.TimeMs = min(max(s.GetTimeMs(), began.UnixMilli()), time.Now().UnixMilli()) // its machine may lie, or have a wrong clock
		marks = append(marks, p.Takes[i].Mark(tag, time.UnixMilli(s.GetTimeMs())))
	}
	return taken, marks, nil
}

// Failed returns the problems of some snapshots as an error, or nil if they have none.
func (t Taker) Failed(list []*apiv1.VolumeSnapshot) error {
	failure := cmp.Or(t.Failure, "can't take a snapshot of %s on %s: %s")
	var problems []string
	for _, s := range list {
		if s.GetProblem() != "" {
			problems = append(problems, fmt.Sprintf(failure, rpc.KeyOf(s.GetKey()), s.GetMachine(), s.GetProblem()))
		}
	}
	if len(problems) == 0 {
		return nil
	}
	const remedy = "Nothing was changed. `peer volume discard --now` makes room. " +
		"To go on without snapshots, apply or deploy with --snapshot=false"
	return rpc.Error(api.Errorf(api.SnapshotFailed, "%s\n%s", strings.Join(problems, "\n"), cmp.Or(t.Remedy, remedy)))
}

// Discard erases the snapshots of a change set that was not written. Those that it misses expire. It acts as the peer, since the
// caller may have lost the right to the volumes meanwhile.
func (t Taker) Discard(ctx context.Context, list []*apiv1.VolumeSnapshot) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), costWithin)
	defer cancel()
	for _, s := range list {
		if s.GetName() != "" {
			_, _ = t.DiscardOn(ctx, &apiv1.DiscardDataRequest{Key: s.GetKey(), Machine: s.GetMachine(), Name: s.GetName(), Now: true})
		}
	}
}
