package gather

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/internal/syncs"
)

// The time over which processor use is measured: by default, and at most.
const (
	defaultWindow = time.Second
	MaxWindow     = time.Minute
)

// counters are those of a machine at one time.
type counters struct {
	containers []oci.Usage
	machine    usage.Machine
	links      map[api.Key]usage.Link // by pod
}

func (l Local) readCounters(ctx context.Context) (c counters, err error) {
	if l.Meter != nil {
		c.machine, c.links = l.Meter.Machine(ctx)
	}
	c.containers, err = l.Runtime.Usage(ctx)
	return c, err
}

// Usage reads the counters twice, and skips containers that were restarted in between. Without a meter, it returns no machine.
func (l Local) Usage(ctx context.Context, window time.Duration) ([]*apiv1.ContainerUsage, *apiv1.MachineUsage, error) {
	if window <= 0 {
		window = defaultWindow
	}
	began := time.Now()
	before, err := l.readCounters(ctx)
	if err != nil {
		return nil, nil, err
	}
	if !syncs.After(ctx, min(window, MaxWindow)) {
		return nil, nil, ctx.Err()
	}
	passed := time.Since(began) // from the beginning of one reading to that of the other
	after, err := l.readCounters(ctx)
	if err != nil {
		return nil, nil, err
	}

	list := rates(before.containers, after.containers, passed)
	for _, u := range list {
		if earlier, known := before.links[rpc.KeyOf(u.GetKey())]; known {
			link := after.links[rpc.KeyOf(u.GetKey())].Since(earlier)
			u.Received, u.Sent = perSecond(link.Received, passed), perSecond(link.Sent, passed)
		}
	}
	if l.Meter == nil {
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
			Key:       rpc.KeyTo(api.Key{Kind: "Pod", Namespace: u.Namespace, Name: u.Name}),
			Container: u.Container, Memory: u.Memory, MemoryLimit: u.GivenMemory, CpuLimitMilli: u.GivenCPU,
			CpuMilli: int64(1000 * (u.CPU - then.CPU) / passed),
			DiskRead: perSecond(u.DiskRead-then.DiskRead, passed), DiskWritten: perSecond(u.DiskWritten-then.DiskWritten, passed),
		})
	}
	return list
}
