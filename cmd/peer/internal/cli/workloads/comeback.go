package workloads

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
)

// reportTime is how long a peer that has started waits for the others' state, at most, before it reports its lost containers.
const reportTime = 5 * time.Second

// comeback notices that a workload only looks ready. A machine that has booted answers before it reports that its containers
// have ended, and until then its pods have their state from before the outage.
type comeback struct {
	peer   *client.Client
	silent []string // the machines that were silent while the workload was blocked
}

// observe takes each state in which the condition does not hold.
func (b *comeback) observe(ctx context.Context, state *apiv1.ObjectState) {
	o := state.GetObject()
	if o.GetVerdict() == "blocked" && slices.Contains(command.WorkloadKinds, o.GetKey().GetKind()) {
		b.silent = append(b.silent, b.machines(ctx, false)...)
	}
}

// isDoubtful reports whether a state that meets the condition may be outdated.
func (b *comeback) isDoubtful(ctx context.Context, state *apiv1.ObjectState) bool {
	if len(b.silent) == 0 || state.GetGone() || state.GetGoal() == api.TargetStopped {
		return false
	}
	return slices.ContainsFunc(b.machines(ctx, true), func(name string) bool { return slices.Contains(b.silent, name) })
}

func (b *comeback) machines(ctx context.Context, alive bool) (names []string) {
	got, _ := b.peer.Machines(ctx, &apiv1.MachinesRequest{}) // the watch reports a lost peer
	for _, m := range got.GetMachines() {
		if m.GetAlive() == alive {
			names = append(names, m.GetName())
		}
	}
	return names
}
