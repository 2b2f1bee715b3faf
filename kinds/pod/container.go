package pod

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"

	"starling.dev/starling/host"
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
			Reads: []string{
				"status.machine", "spec.containers.*.image", "spec.containers.*.command", "spec.containers.*.args",
				"spec.containers.*.env", "spec.containers.*.workdir", "spec.containers.*.user", "spec.containers.*.ports",
				"spec.containers.*.resources", "spec.containers.*.mounts",
				"spec.containers.*.security", "spec.containers.*.groups", "spec.containers.*.devices", "spec.containers.*.ulimits",
				"spec.containers.*.role", "spec.containers.*.reaper", "spec.containers.*.stdin", "spec.host", "spec.sysctls", "spec.hostname", "spec.extraHosts",
				"spec.containers.*.probes.startup", "spec.containers.*.probes.liveness", // whose failure makes the step fail
				fieldDefaults, fieldImagePort, "spec.containers.*.skipEntrypoint", alias.Field, FieldMachineNames, FieldAccess,
				"spec.restart", "spec.stop", "spec.runtime", "spec.onLoss", "lifecycle.restart",
				"status.images", "status.network.namespace", "status.volumes", "status.leases", "spec.parent.id", FieldTicket, "status.data.*.fixed", derivedAwaited,
				volume.DerivedRestore, fieldShares, fieldCDI, fieldMaxRestarts,
			},
			Outputs: []string{
				"status.containers", "status.running", "status.fence", "status.mounted", "status.setting", "status.confidential", fieldApplied,
				fieldExposed, fieldOutOfMemory, FieldRecycled, fieldHalted.Path,
			},
			Portable: []string{"status.containers", "status.running", "status.mounted", "status.setting", "status.confidential"},
			Timeout:  2 * time.Minute,
			Retry:    lifecycle.Retry{Base: time.Second, Max: time.Minute},
			Do:       stephost.Do(apply),
			Undo:     stephost.Undo(stop),
			Expect:   started,

			UntilStalled: true, // a machine starts only a few containers at once, and the wait for a turn must not count
		}},
	}
}

func start(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if in.Fields.Has(volume.DerivedRestore) {
		return nil, halt(ctx, h, in)
	}
	if in.Done && (in.Fields.Has(FieldTicket) || len(in.Fields.Keys("status.volumes")) > 0) && allExited(in.Fields, in.Previous) {
		return in.Previous, nil // it has no claim to its ticket or its volumes any more
	}
	if out, err := redeem(ctx, h, in); out != nil || err != nil {
		return out, err
	}
	specs := containerSpecs(in)
	dirs, err := addVolumes(ctx, h, in, specs)
	if err != nil {
		return nil, err
	}
	shared, err := addShares(h, in, specs)
	if err != nil {
		return nil, err
	}
	fence, err := hold(ctx, h, in)
	if err != nil {
		return nil, err
	}
	if fence != "" {
		for i := range specs {
			specs[i].Env[FenceVariable] = fence
		}
	}
	used := addData(h, in, specs)
	box := sandbox(h, in)
	box.Awaits = func(s host.ContainerStatus) bool { return awaits(ctx, h, in, s) }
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
	out := report(ctx, h, in, statuses)
	if err := reportExposed(ctx, h, in.Fields, statuses, out); err != nil {
		return nil, err
	}
	if fence != "" {
		out["status.fence"] = fence
	}
	if allExited(in.Fields, out) {
		dirs = nil
	}
	if len(dirs) > 0 {
		out["status.mounted"] = api.List(in.Fields.Keys("status.volumes")...)
	}
	return out, h.Volumes().Release(in.ID, dirs)
}

// report returns the outputs that describe the containers.
func report(ctx context.Context, h stephost.Host, in lifecycle.Inputs, statuses []host.ContainerStatus) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	running := len(statuses) == len(in.Fields.Keys("spec.containers"))
	for _, s := range statuses {
		at := "status.containers." + s.Name + "."
		out[at+"id"] = api.Str(s.ID)
		out[at+"restarts"] = api.Int(s.Restarts)
		noteRecycled(out, in.Previous, s)
		if s.Exited {
			out[at+"exit"] = api.Int(s.ExitCode)
			if s.OverDisk {
				out[at+"overDisk"] = "true"
			}
			if s.OOM {
				out[api.Child(fieldOutOfMemory, s.Name)] = api.Int(in.Fields.Bytes(api.Child("spec.containers", s.Name) + ".resources.memory"))
			}
			running = running && roleOf(in.Fields, s.Name) == host.RoleInit
			continue
		}
		out[at+"pid"] = api.Int(s.PID)
		out[at+"started"] = api.Time(s.StartedAt)
		if paths := unmounted(ctx, h, in.Fields, s); len(paths) > 0 {
			out[at+"unmounted"] = api.List(paths...)
		}
	}
	out["status.running"] = api.Bool(running)
	if Confidential(in.Fields, in.Previous) {
		out["status.confidential"] = "true"
	}
	if in.Fields.Has(FieldTicket) {
		out["status.setting"] = setting(h, in.Fields)
	}
	return out
}

// allExited reports whether all containers of a spec have exited permanently.
func allExited(spec, status api.Fields) bool {
	return !slices.ContainsFunc(spec.Keys("spec.containers"), func(name string) bool { return !status.Has(api.Child("status.containers", name) + ".exit") })
}

// started returns the expected outputs of start: the containers run, with the IDs and processes of
// the previous run.
func started(in lifecycle.Inputs) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("spec.containers") {
		at := api.Child("status.containers", name)
		exit := at + ".exit"
		if port, ok := in.Previous[api.Child(fieldExposed, name)]; ok {
			out[api.Child(fieldExposed, name)] = port
		}
		for path, v := range in.Previous {
			if api.Below(path, at) && (path != exit || roleOf(in.Fields, name) == host.RoleInit) {
				out[path] = v
			}
		}
	}
	out["status.running"] = api.Bool(true)
	return out
}

func stop(ctx context.Context, h stephost.Host, in lifecycle.Inputs) error {
	defer unblockShares(h, in, nil)()
	if err := h.Containers().Remove(ctx, in.ID); err != nil {
		return err
	}
	return errors.Join(h.Volumes().Release(in.ID, nil), h.Leases().Drop(in.ID))
}

func sandbox(h stephost.Host, in lifecycle.Inputs) host.PodSandbox {
	f, machine := in.Fields, netstack.MachineAddress(h.Facts().OwnPrefix())
	s := host.PodSandbox{
		ID: in.ID, Namespace: in.Key.Namespace, Name: in.Key.Name, Hostname: cmp.Or(f.String("spec.hostname"), in.Key.Name),
		Hosts:  hostsFile(f, in.Key.Name, machine),
		Alias:  f.String(alias.Field),
		NetNS:  f.String("status.network.namespace"),
		Stop:   host.StopSpec{Signal: f.String("spec.stop.signal"), Grace: f.Duration("spec.stop.grace")},
		Rerun:  f["lifecycle.restart"],
		Access: f.String(FieldAccess),
		// The pod uses its own machine as its name server.
		Resolv: netstack.Resolv(machine, in.Key.Namespace),
	}
	if f.Has(alias.Field) {
		s.Resolv = netstack.ResolvWithoutSearch(machine)
	}
	if shares(f, "network") {
		s.NetNS, s.Resolv = "", ""
	}
	if f.Bool(FieldMachineNames) {
		s.MachineNames, s.Hostname = true, f.String("spec.hostname")
	}
	return s
}

func containerSpecs(in lifecycle.Inputs) []host.ContainerSpec {
	var specs []host.ContainerSpec
	for _, name := range in.Fields.Keys("spec.containers") {
		specs = append(specs, containerSpec(in.Fields, name))
	}
	return specs
}

func containerSpec(f api.Fields, name string) host.ContainerSpec {
	at := "spec.containers." + name + "."
	c := host.ContainerSpec{
		Name: name, Image: f.String(at + "image"), Digest: f.String("status.images." + name),
		Command: f.Strings(at + "command"), Args: f.Strings(at + "args"),
		WorkDir: f.String(at + "workdir"), User: f.String(at + "user"),
		CPU: f.CPU(at + "resources.cpu"), Memory: f.Bytes(at + "resources.memory"), Processes: f.Int(at + "resources.processes"),
		Role: roleOf(f, name), Restart: Restart(f, name), Runtime: f.String("spec.runtime"), Logs: f.Bytes(at + "resources.logs"), Isolation: isolation(f, name),
		Disk: f.Bytes(at + "resources.disk"), Env: map[string]string{}, Ports: map[string]uint16{},
		SkipEntrypoint: f.Bool(at + "skipEntrypoint"), MaxRestarts: uint32(f.Int(fieldMaxRestarts)),
		ReservedCPU: f.CPU(at + "resources.reserve.cpu"), ReservedMemory: f.Bytes(at + "resources.reserve.memory"),
	}
	for _, k := range f.Keys(at + "env") {
		if text := f.String(api.Child(at+"env", k)); len(references(text)) == 0 {
			c.Env[k] = expand(text, nil)
		}
	}
	for _, k := range f.Keys(at + "ports") {
		c.Ports[k] = uint16(f.Int(at + "ports." + k))
	}
	return c
}

func sortMounts(list []host.Mount) {
	slices.SortFunc(list, func(a, b host.Mount) int { return strings.Compare(a.Target, b.Target) })
}
