package pod

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// container runs the pod's containers, and restarts those that have changed in place.
func container() lifecycle.Loop {
	return lifecycle.Loop{
		Name:   LoopContainer,
		Claims: []string{"containerd:containers"},
		Steps: []lifecycle.Step{{
			Name:     "container",
			Requires: []string{"image", "network", "storage"},
			Where:    lifecycle.OnMachine,
			Reads:    codec.Paths[containerReads](containerSpecReads...),
			Outputs:  codec.Paths[containerOutputs](),
			Portable: []string{"status.containers", "status.running", "status.mounted", "status.setting", "status.confidential"},
			Timeout:  2 * time.Minute,
			Retry:    lifecycle.Retry{Base: time.Second, Max: time.Minute},
			Do:       host.Do(apply),
			Undo:     host.Undo(stop),
			Expect:   started,

			UntilStalled: true, // a machine starts only a few containers at once, and the wait for a turn must not count
		}},
	}
}

// start carries out the action that [decideStart] chooses.
func start(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[containerReads](in.Fields)
	switch decideStart(startStateOf(ctx, h, in, r)) {
	case haltForRestore:
		return nil, halt(ctx, h, in, r.Restore)
	case keepOutputs:
		return in.Previous, nil
	case removeEnded:
		return in.Previous, stop(ctx, h, in)
	case stayCompleted:
		return returnToCompleted(ctx, h, in, r)
	case giveUp:
		if err := stop(ctx, h, in); err != nil {
			return in.Previous, err
		}
		return codec.Encode(unknownExits(r.Spec)), nil
	case redeemTicket:
		ticket, err := h.Leases().Await(ctx, TicketID(in.ID))
		if err != nil {
			return nil, err
		}
		if ticket.Taken {
			return codec.Encode(unknownExits(r.Spec)), nil
		}
	}
	return ensureContainers(ctx, h, in, r)
}

func startStateOf(ctx context.Context, h host.Host, in lifecycle.Inputs, r containerReads) startState {
	last, hasTicket := codec.Decode[containerOutputs](in.Previous), r.Spec.Parent().HasTicket()
	_, exit := FailedExit(in.Previous)
	isHere := func(container string) bool { return h.HasContainer(ctx, in.ID, container) }
	return startState{
		Restoring: r.Restore.Pending(), Done: in.Done, Ended: last.ended(r.Spec),
		HasVolumes: len(r.Volumes) > 0, HasTicket: hasTicket,
		SettingChanged:   hasTicket && len(in.Previous) > 0 && last.Setting != setting(h, in.Fields),
		RefusedElsewhere: hasTicket && exit == ExitUnknown && slices.ContainsFunc(r.Spec.Containers().Keys(), isHere),
		HasCompleted:     last.Completed != "" && last.Completed == versionOfReads(in),
	}
}

// versionOfReads identifies all that the containers are made from, including the count of requested restarts.
func versionOfReads(in lifecycle.Inputs) string { return config.Version(fmt.Sprint(in.Fields)) }

// returnToCompleted carries out [stayCompleted]. The pod keeps its logs and the files of its images' volumes.
func returnToCompleted(ctx context.Context, h host.Host, in lifecycle.Inputs, r containerReads) (lifecycle.Outputs, error) {
	box := sandbox(in.Key, in.ID, r, netstack.MachineAddress(h.Facts().OwnPrefix()))
	if _, err := h.Containers().Ensure(ctx, box, nil); err != nil {
		return nil, err
	}

	var statuses []host.ContainerStatus
	for _, name := range r.Spec.Containers().Keys() {
		statuses = append(statuses, host.ContainerStatus{Name: name, Exited: true})
	}
	out, err := report(ctx, h, in, r.Spec, statuses)
	if err != nil {
		return nil, err
	}
	out.HasImageVolumes = h.HasImageVolumes(in.ID)
	return codec.Encode(out), h.Volumes().Release(in.ID, nil)
}

// ensureContainers makes the containers run with their mounts and their lease, and releases what only earlier ones used.
func ensureContainers(ctx context.Context, h host.Host, in lifecycle.Inputs, r containerReads) (lifecycle.Outputs, error) {
	specs := containerSpecs(r)
	for i, s := range specs {
		specs[i].HasRun = in.Undone || containerStatuses(in.Previous).Get(s.Name).HasPID()
	}
	dirs, err := addVolumes(ctx, h, in, r, specs)
	if err != nil {
		return nil, err
	}
	shared, err := addShares(h, in.ID, r, specs)
	if err != nil {
		return nil, err
	}
	fence, err := hold(ctx, h, in, r)
	if err != nil {
		return nil, err
	}
	if fence != "" {
		for i := range specs {
			specs[i].Env[FenceVariable] = fence
		}
	}
	used := addData(h, in.ID, r, specs) // after the volumes, which its files may go into

	box := sandbox(in.Key, in.ID, r, netstack.MachineAddress(h.Facts().OwnPrefix()))
	box.Awaits = func(s host.ContainerStatus) bool {
		return r.AwaitedSidecars[s.Name] && !h.Passes(ctx, in.ID, s.Name, generation(s.ID, int64(s.PID)))
	}
	box.Worked = func(e host.Exit) bool { return workedInStep(in, e) }

	stopUnblocking := unblockShares(h, in, shared)
	statuses, err := h.Containers().Ensure(ctx, box, specs)
	stopUnblocking()
	if err == nil && len(statuses) == len(specs) {
		err = errors.Join(h.Data().Prune(in.ID, used), h.Shares().Prune(in.ID, shared)) // the old containers have ended
	}
	if err != nil {
		return nil, err
	}

	out, err := report(ctx, h, in, r.Spec, statuses)
	if err != nil {
		return nil, err
	}
	out.Fence, out.HasImageVolumes = codec.Raw(fence), h.HasImageVolumes(in.ID)
	if out.ended(r.Spec) {
		dirs = nil
	}
	if len(dirs) > 0 {
		out.Mounted = slices.Sorted(maps.Keys(r.Volumes))
	}
	return codec.Encode(out), h.Volumes().Release(in.ID, dirs)
}

// report returns the outputs that describe the containers and their images.
func report(
	ctx context.Context, h host.Host, in lifecycle.Inputs, spec fields.PodSpec, statuses []host.ContainerStatus,
) (out containerOutputs, err error) {
	out = summarizeContainers(spec, statuses)
	out.Confidential = Confidential(in.Fields, in.Previous)
	last := codec.Decode[containerOutputs](in.Previous)
	out.Recycled, out.Completed = recycled(statuses, last.Recycled), last.Completed
	hasFailed := slices.ContainsFunc(statuses, func(s host.ContainerStatus) bool { return s.ExitCode != 0 })
	if spec.Restart() == host.RestartOnInterruption && out.ended(spec) && !hasFailed {
		out.Completed = versionOfReads(in)
	}
	if spec.Parent().HasTicket() {
		out.Setting = setting(h, in.Fields)
	}

	running := slices.DeleteFunc(slices.Clone(statuses), func(s host.ContainerStatus) bool { return s.Exited })
	for _, s := range running {
		declared, _ := h.Declared(ctx, s.ID) // a warning must not fail a running container
		status := out.Containers[s.Name]
		status.Unmounted = unmounted(spec.Containers().Get(s.Name), slices.Sorted(maps.Keys(declared.Volumes)))
		out.Containers[s.Name] = status
	}

	out.Exposed, err = exposedPorts(ctx, h, spec, running)
	return out, err
}

// started returns the expected outputs of start.
func started(in lifecycle.Inputs) lifecycle.Outputs {
	return codec.Encode(expectedContainers(fields.PodSpec(in.Fields), codec.Decode[containerOutputs](in.Previous)))
}

func stop(ctx context.Context, h host.Host, in lifecycle.Inputs) error {
	defer unblockShares(h, in, nil)()
	if err := h.Containers().Remove(ctx, in.ID); err != nil {
		return err
	}
	return errors.Join(h.Volumes().Release(in.ID, nil), h.Leases().Drop(in.ID))
}
