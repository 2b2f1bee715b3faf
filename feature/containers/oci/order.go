package oci

import (
	"context"
	"errors"
	"slices"
	"sync"

	"starling.dev/starling/kinds/host"
)

// ensureInOrder ensures the sidecars, then each init container after the success of the one before, and then the
// others. It doesn't wait for a sidecar's probes or an init container's exit, which lead to the next call.
func (c *Containers) ensureInOrder(ctx context.Context, pod host.PodSandbox, specs []host.ContainerSpec, have map[string][]record) (all []host.ContainerStatus, err error) {
	roles, exits := map[string][]host.ContainerSpec{}, map[string]*exitLabel{}
	starts := false // whether any container is about to start
	for _, s := range specs {
		if have[s.Name], err = c.examine(ctx, networkOf(pod, s), have[s.Name]); err != nil {
			return nil, err
		}
		d := decide(specHash(pod, s), policyOf(s), have[s.Name])
		roles[s.Role], exits[s.Name] = append(roles[s.Role], s), d.exited
		starts = starts || d.keep == nil || d.start
	}

	held := false // by a sidecar; containers that have started stay
	ensure := func(specs ...host.ContainerSpec) error {
		statuses, errs := make([]*host.ContainerStatus, len(specs)), make([]error, len(specs))
		var group sync.WaitGroup
		for n, s := range specs {
			if d := decide(specHash(pod, s), policyOf(s), have[s.Name]); !held || d.keep != nil && !d.start {
				group.Go(func() { statuses[n], errs[n] = c.ensureOne(ctx, pod, s, have[s.Name]) })
			}
		}
		group.Wait()
		all = append(all, compact(statuses)...)
		return errors.Join(errs...)
	}
	due := func(s host.ContainerSpec) bool { return exits[s.Name] == nil }
	failed := func(s host.ContainerSpec) bool { return !due(s) && exits[s.Name].Code != 0 }
	if !slices.ContainsFunc(roles[""], due) || slices.ContainsFunc(roles[host.RoleInit], failed) { // the pod has ended
		var rest []record
		for _, s := range specs {
			if due(s) {
				all, rest = append(all, host.ContainerStatus{Name: s.Name, Exited: true}), append(rest, have[s.Name]...)
			} else {
				err = errors.Join(err, ensure(s))
			}
		}
		return all, errors.Join(err, c.retire(ctx, rest))
	}
	if err := forgetLostInits(ctx, c, roles, exits, have); err != nil {
		return nil, err
	}
	if starts {
		err = NewSuspender(c.Runtime).resumeKept(ctx, pod, roles[host.RoleSidecar], have)
	}
	if err == nil {
		err = ensure(roles[host.RoleSidecar]...)
	}
	if err != nil {
		return all, err
	}
	held = pod.Awaits != nil && slices.ContainsFunc(all, pod.Awaits)
	if starts && !held {
		if err := NewSuspender(c.Runtime).resumeKept(ctx, pod, roles[""], have); err != nil {
			return all, err
		}
	}
	for _, s := range roles[host.RoleInit] {
		if err := ensure(s); err != nil || due(s) {
			return all, err
		}
	}
	err = ensure(roles[""]...)
	return all, err
}

// forgetLostInits removes the init containers that ran before the machine went down, since their effects may have been in memory.
// It updates exits and have.
func forgetLostInits(
	ctx context.Context, c *Containers, roles map[string][]host.ContainerSpec, exits map[string]*exitLabel, have map[string][]record,
) error {
	for _, s := range roles[host.RoleInit] {
		exit := exits[s.Name]
		if exit == nil || !slices.ContainsFunc(roles[""], func(main host.ContainerSpec) bool { return lostSince(have[main.Name], exit.At) }) {
			continue
		}

		if err := c.retire(ctx, have[s.Name]); err != nil {
			return err
		}
		have[s.Name], exits[s.Name] = nil, nil
	}
	return nil
}
