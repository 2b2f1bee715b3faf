package server

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/internal/telemetry/usage"
	"starling.dev/starling/oci"
	"starling.dev/starling/volumes/record"
)

// The time over which processor use is measured: by default, and at most.
const (
	defaultWindow = time.Second
	maxWindow     = time.Minute
)

// Top measures the current usage of the containers on all reachable machines. The result is never stored.
func (s *Server) Top(ctx context.Context, req *apiv1.TopRequest) (*apiv1.TopResponse, error) {
	out := &apiv1.TopResponse{}
	self, others, err := s.around(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	done := others.Ask(&out.View.Unreachable, func(c apiv1connect.StarlingClient) (func(), error) {
		theirs, err := c.Top(ctx, req)
		return func() {
			out.Containers = append(out.Containers, theirs.GetContainers()...)
			out.Machines = append(out.Machines, theirs.GetMachines()...)
		}, err
	})
	here, machine, err := s.measure(ctx, time.Duration(req.GetWindowMs())*time.Millisecond)
	done()
	if err != nil {
		return nil, wire.Error(err)
	}
	out.Containers, err = withoutFalseClaims(ctx, s.read, s.doubts, out.Containers, func(*apiv1.ContainerUsage) bool { return true })
	if err != nil {
		return nil, err
	}
	out.Older = olderIn(out, slices.Sorted(maps.Keys(others)))
	for _, u := range here {
		u.Machine = self
	}
	if machine != nil {
		machine.Machine = self
		out.Machines = append(out.Machines, machine)
	}
	slices.SortFunc(out.Machines, func(a, b *apiv1.MachineUsage) int { return cmp.Compare(a.GetMachine(), b.GetMachine()) })
	out.Containers = append(out.Containers, here...)
	slices.SortFunc(out.Containers, func(a, b *apiv1.ContainerUsage) int {
		return cmp.Or(wire.KeyOf(a.GetKey()).Compare(wire.KeyOf(b.GetKey())), cmp.Compare(a.GetContainer(), b.GetContainer()))
	})
	if s.member {
		return out, nil
	}
	data, err := s.Volumes(ctx, &apiv1.VolumesRequest{})
	out.Volumes = slices.DeleteFunc(data.GetData(), func(d *apiv1.VolumeData) bool { return d.GetRole() != string(record.Home) })
	return out, err
}

// olderIn returns those of the asked machines that have answered without their own usage.
func olderIn(answer *apiv1.TopResponse, asked []string) []string {
	return slices.DeleteFunc(asked, func(name string) bool {
		return slices.Contains(answer.GetView().GetUnreachable(), name) ||
			slices.ContainsFunc(answer.GetMachines(), func(m *apiv1.MachineUsage) bool { return m.GetMachine() == name })
	})
}

// counters are those of a machine at one time.
type counters struct {
	containers []oci.Usage
	machine    usage.Machine
	links      map[api.Key]usage.Link // by pod
}

func readCounters(ctx context.Context, cfg Config) (c counters, err error) {
	if cfg.Meter != nil {
		c.machine, c.links = cfg.Meter.Machine(ctx)
	}
	c.containers, err = cfg.Runtime.Usage(ctx)
	return c, err
}

// measure reads the counters twice, and skips containers that were restarted in between. Without a meter, it returns no machine.
func (s *Server) measure(ctx context.Context, window time.Duration) ([]*apiv1.ContainerUsage, *apiv1.MachineUsage, error) {
	if window <= 0 {
		window = defaultWindow
	}
	began := time.Now()
	before, err := readCounters(ctx, s.cfg)
	if err != nil {
		return nil, nil, err
	}
	if !wake.After(ctx, min(window, maxWindow)) {
		return nil, nil, ctx.Err()
	}
	passed := time.Since(began) // from the beginning of one reading to that of the other
	after, err := readCounters(ctx, s.cfg)
	if err != nil {
		return nil, nil, err
	}

	list := rates(before.containers, after.containers, passed)
	for _, u := range list {
		if earlier, known := before.links[wire.KeyOf(u.GetKey())]; known {
			link := after.links[wire.KeyOf(u.GetKey())].Since(earlier)
			u.Received, u.Sent = perSecond(link.Received, passed), perSecond(link.Sent, passed)
		}
	}
	if s.cfg.Meter == nil {
		return list, nil, nil
	}
	return list, machineRates(after.machine.Since(before.machine), passed), nil
}

func perSecond(bytes int64, passed time.Duration) int64 {
	return int64(float64(max(bytes, 0)) / passed.Seconds())
}

func machineRates(m usage.Machine, passed time.Duration) *apiv1.MachineUsage {
	cores := 1000 * int64(m.Cores)
	return &apiv1.MachineUsage{
		CpuMilli: min(int64(1000*m.CPU/passed), cores), CpuSizeMilli: cores, Memory: m.Memory, MemorySize: m.MemorySize,
		Received: perSecond(m.Network.Received, passed), Sent: perSecond(m.Network.Sent, passed), DiskUsed: m.DiskUsed, DiskSize: m.DiskSize,
	}
}

func rates(before, after []oci.Usage, passed time.Duration) (list []*apiv1.ContainerUsage) {
	type id struct{ pod, container string }
	earlier := map[id]oci.Usage{}
	for _, u := range before {
		earlier[id{u.PodID, u.Container}] = u
	}
	for _, u := range after {
		then, known := earlier[id{u.PodID, u.Container}]
		if !known || u.CPU < then.CPU {
			continue
		}
		list = append(list, &apiv1.ContainerUsage{
			Key:       wire.KeyTo(api.Key{Kind: "Pod", Namespace: u.Namespace, Name: u.Name}),
			Container: u.Container, Memory: u.Memory, MemoryLimit: u.GivenMemory, CpuLimitMilli: u.GivenCPU,
			CpuMilli: int64(1000 * (u.CPU - then.CPU) / passed),
			DiskRead: perSecond(u.DiskRead-then.DiskRead, passed), DiskWritten: perSecond(u.DiskWritten-then.DiskWritten, passed),
		})
	}
	return list
}
