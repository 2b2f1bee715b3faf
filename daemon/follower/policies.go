package follower

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"starling.dev/starling/netstack/policy"
)

// planLocked returns the policies that the cluster's Allows and forks require on this machine.
func (f *Follower) planLocked() policy.Plan {
	machines := policy.Plan{Machines: f.roster.peers, Fences: f.planFences()}
	if len(f.allows) == 0 {
		return machines
	}
	allows, pods := sorted(f.allows), f.directory.Pods()
	limits := policy.MakeLimits(f.cfg.Self, pods, allows, f.cfg.source)

	pods = withSeconds(f.directory, pods)
	plan := policy.Make(f.cfg.Self, pods, allows)
	plan.Machines, plan.Fences, plan.Limits = machines.Machines, machines.Fences, limits
	meshOf(f).admit(&plan, f.cfg.Self)
	plan.Close(f.host.entrances.Ports)

	enforces := len(plan.Pods) > 0 || len(limits.Pods) > 0
	for _, p := range pods {
		if enforces && p.Address.IsValid() && !f.cfg.Cluster.Contains(p.Address) {
			plan.Beyond = append(plan.Beyond, p.Address)
		}
	}
	slices.SortFunc(plan.Beyond, netip.Addr.Compare)
	return plan
}

// enforce updates the kernel's table of policies.
func (f *Follower) enforce(ctx context.Context) error {
	set := f.policies.Set
	if !f.inStep {
		set = f.policies.Sync
	}
	err := set(ctx, f.planLocked())
	f.enforced = err == nil
	return err
}

// Guard puts the current policies in force for a pod that is about to be connected. It ignores other failures:
// services that are out of date must not delay the pod.
func (f *Follower) Guard(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.stepLocked(ctx)
	if f.enforced {
		return nil
	}
	return err
}

// FailedConnections returns the recent connections that this machine's policies have refused, those of its pods that got a
// reset, and the current Allows.
func (f *Follower) FailedConnections() (refused, reset []policy.Attempt, allows []policy.Allow, err error) {
	refused, noRefused := f.policies.Refused()
	reset, noReset := f.policies.Reset()
	outside, noOutside := f.policies.RefusedOutside()
	f.cfg.identify(outside, f.directory)

	f.mu.Lock()
	defer f.mu.Unlock()
	return append(refused, outside...), reset, sorted(f.allows), errors.Join(noRefused, noReset, noOutside)
}
