package pod

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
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
				"spec.containers.*.probes.startup", "spec.containers.*.probes.liveness", // whose failure makes the step fail
				"spec.restart", "spec.stop", "spec.runtime", "spec.onLoss", "lifecycle.restart",
				"status.images", "status.network.namespace", "status.volumes", "status.data.*.fixed",
			},
			Outputs: []string{"status.containers", "status.running", "status.fence"},
			Timeout: 2 * time.Minute,
			Retry:   lifecycle.Retry{Base: time.Second, Max: time.Minute},
			Do:      host.Do(start),
			Undo:    host.Undo(stop),
			Expect:  started,
		}},
	}
}

func start(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	fence, err := hold(ctx, h, in)
	if err != nil {
		return nil, err
	}
	specs := containerSpecs(in)
	if fence != "" {
		for i := range specs {
			specs[i].Env[FenceVariable] = fence
		}
	}
	used := addData(h, in, specs)
	statuses, err := h.Containers().Ensure(ctx, sandbox(h, in), specs)
	if err == nil {
		err = pruneData(h, in.ID, used) // the old containers have ended
	}
	if err != nil {
		return nil, err
	}
	out := lifecycle.Outputs{}
	running := true
	for _, s := range statuses {
		at := "status.containers." + s.Name + "."
		out[at+"id"] = api.Str(s.ID)
		out[at+"restarts"] = api.Int(s.Restarts)
		if s.Exited {
			out[at+"exit"] = api.Int(s.ExitCode)
			running = false
			continue
		}
		out[at+"pid"] = api.Int(s.PID)
		out[at+"started"] = api.Time(s.StartedAt)
	}
	out["status.running"] = api.Bool(running)
	if fence != "" {
		out["status.fence"] = fence
	}
	return out, nil
}

// started returns the expected outputs of start: the containers run, with the IDs and processes of
// the previous run.
func started(in lifecycle.Inputs) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("spec.containers") {
		at := api.Child("status.containers", name)
		exit := at + ".exit"
		for path, v := range in.Previous {
			if api.Below(path, at) && path != exit {
				out[path] = v
			}
		}
	}
	out["status.running"] = api.Bool(true)
	return out
}

func stop(ctx context.Context, h host.Host, in lifecycle.Inputs) error {
	if err := h.Containers().Remove(ctx, in.ID); err != nil {
		return err
	}
	return dropGuard(h, in)
}

func sandbox(h host.Host, in lifecycle.Inputs) host.PodSandbox {
	f := in.Fields
	return host.PodSandbox{
		ID: in.ID, Namespace: in.Key.Namespace, Name: in.Key.Name, Hostname: in.Key.Name,
		NetNS: f.String("status.network.namespace"),
		Stop:  host.StopSpec{Signal: f.String("spec.stop.signal"), Grace: f.Duration("spec.stop.grace")},
		Rerun: f["lifecycle.restart"],
		// The pod uses its own machine as its name server.
		Resolv: netstack.Resolv(netstack.MachineAddress(h.Facts().OwnPrefix()), in.Key.Namespace),
	}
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
		Restart: f.String("spec.restart"), Runtime: f.String("spec.runtime"),
		Env: map[string]string{}, Ports: map[string]uint16{},
	}
	for _, k := range f.Keys(at + "env") {
		if text := f.String(api.Child(at+"env", k)); len(references(text)) == 0 {
			c.Env[k] = expand(text, nil)
		}
	}
	for _, k := range f.Keys(at + "ports") {
		c.Ports[k] = uint16(f.Int(at + "ports." + k))
	}
	for _, volume := range f.Keys(at + "mounts") {
		if sourceOf(f, at+"mounts."+volume) != "" {
			continue
		}
		c.Mounts = append(c.Mounts, host.Mount{
			Source:   f.String("status.volumes." + volume),
			Target:   f.String(at + "mounts." + volume + ".path"),
			ReadOnly: f.Bool(at + "mounts." + volume + ".readonly"),
		})
	}
	sortMounts(c.Mounts)
	return c
}

func sortMounts(list []host.Mount) {
	slices.SortFunc(list, func(a, b host.Mount) int { return strings.Compare(a.Target, b.Target) })
}

// AfterExit decides whether a container that exited by itself makes its step fail, and returns the
// error's code and message. If the exit is no failure, the step runs again to record it.
func AfterExit(restart string, e host.Exit) (failed bool, code, message string) {
	if restart == host.RestartNever || (restart == host.RestartOnFailure && e.Code == 0 && !e.OOM) {
		return false, "", ""
	}
	code = api.ContainerExited
	message = fmt.Sprintf("container %s exited with code %d", e.Container, e.Code)
	switch {
	case e.Unleased:
		code = api.NoMajority
		message = fmt.Sprintf("container %s was killed: the pod's lease ended, because this machine did not reach a majority of the voters in time to renew it", e.Container)
	case e.Lost:
		message = fmt.Sprintf("container %s ended when its machine went down, or when its containerd shim was killed", e.Container)
	case e.OOM && e.Memory == 0:
		code = api.OutOfMemory
		message = fmt.Sprintf("container %s was killed: it has no memory limit, and the machine's pods used all memory that they can have", e.Container)
	case e.OOM:
		code = api.OutOfMemory
		message = fmt.Sprintf("container %s was killed: it used more memory than its limit", e.Container)
	}
	if len(e.LastLines) > 0 {
		message += "; its last lines:\n" + strings.Join(e.LastLines, "\n")
	}
	return true, code, message
}
