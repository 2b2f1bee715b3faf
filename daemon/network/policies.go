package network

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// planLocked returns the policies that the cluster's projects, Allows and forks require on this machine.
func (f *Follower) planLocked() policy.Plan {
	plan := f.planAllows()
	plan.Machines, plan.Fences = f.roster.peers, f.planFences()
	plan.Borders, plan.Metadata = f.borders.plan, policy.MakeMetadata(f.borders.local, f.cfg.source)
	return plan
}

// planAllows returns the part of the plan that follows from Allows.
func (f *Follower) planAllows() policy.Plan {
	if len(f.allows) == 0 {
		return policy.Plan{}
	}
	allows, pods := f.borders.admissions.Allows, f.directory.Pods()
	limits := policy.MakeLimits(f.cfg.Self, pods, allows, f.cfg.source)

	pods = withSeconds(f.directory, pods)
	plan := policy.Make(f.cfg.Self, pods, allows)
	plan.Limits = limits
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

// listAgain is how often the kernel's connections are read while a local pod is exempt. Those that stay open leave no other record.
const listAgain = time.Hour

// FailedConnections returns the recent connections that have failed, or that have used an exemption.
func (f *Follower) FailedConnections() (policy.Connections, error) {
	refused, noRefused := f.policies.Refused()
	reset, noReset := f.policies.Reset()
	exempted, noExempted := f.policies.Exempted()
	established, noEstablished := f.established()
	outside, noOutside := f.policies.RefusedOutside()
	f.cfg.identify(outside, f.directory)

	f.mu.Lock()
	defer f.mu.Unlock()
	return policy.Connections{
		Refused: append(refused, outside...), Reset: reset, Exempted: append(exempted, established...), Admissions: f.borders.admissions,
	}, errors.Join(noRefused, noReset, noExempted, noEstablished, noOutside)
}

// established returns the connections that were open within the last hour, if a local pod is exempt.
func (f *Follower) established() ([]policy.Attempt, error) {
	f.mu.Lock()
	isNeeded := slices.ContainsFunc(f.borders.local, func(p service.Pod) bool { return p.OpenProject })
	list, listed := f.borders.established, f.borders.listed
	f.mu.Unlock()
	if !isNeeded {
		return nil, nil
	}
	if time.Since(listed) < listAgain {
		return list, nil
	}

	list, err := f.policies.Established() // it may take seconds
	f.mu.Lock()
	defer f.mu.Unlock()
	f.borders.established, f.borders.listed = list, time.Now()
	return list, err
}
