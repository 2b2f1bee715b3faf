package compose

import (
	"cmp"
	"math"
	"strconv"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

func (s *service) resources() {
	in, all := &s.in, s.in.Deploy.Resources
	limits, reserved := cmp.Or(all.Limits, &types.Resource{}), cmp.Or(all.Reservations, &types.Resource{})
	cpu, memory := cmp.Or(float32(take(&limits.NanoCPUs)), take(&in.CPUS)), cmp.Or(take(&limits.MemoryBytes), take(&in.MemLimit))
	if cpu == 0 && in.CPUQuota > 0 {
		cpu = float32(take(&in.CPUQuota)) / float32(cmp.Or(take(&in.CPUPeriod), 100_000))
	}
	s.setAmount(app+"resources.cpu", thousandths(cpu), api.CPU)
	s.setAmount(app+"resources.memory", int64(memory), api.Bytes)
	processes := cmp.Or(take(&limits.Pids), take(&in.PidsLimit))
	if processes < 0 {
		processes = 4 << 20 // the kernel's highest limit
	}
	s.setAmount(app+"resources.processes", processes, api.Int)
	if disk := new(types.UnitBytes); disk.DecodeMapstructure(in.StorageOpt["size"]) == nil {
		s.setAmount(app+"resources.disk", int64(*disk), api.Bytes)
		delete(in.StorageOpt, "size")
	}
	if in.MemSwapLimit == memory { // the limit covers memory and swap together
		in.MemSwapLimit = 0
	}

	// A reservation without a limit is left out. Docker starts such a service on a full machine, too.
	const leastCPU, leastMemory = 10, 4 << 20
	reserve := func(name string, wanted, least, limit int64, format func(int64) string) {
		if wanted > 0 && max(wanted, least) < limit {
			s.set(app+"resources.reserve."+name, format(max(wanted, least)))
		}
	}
	if cpu > 0 {
		reserve("cpu", thousandths(float32(take(&reserved.NanoCPUs))), leastCPU, thousandths(cpu), api.CPU)
	}
	if memory > 0 {
		reserve("memory", int64(cmp.Or(take(&reserved.MemoryBytes), take(&in.MemReservation))), leastMemory, int64(memory), api.Bytes)
	}
}

func thousandths(cores float32) int64 { return int64(math.Round(float64(cores) * 1000)) }

func (s *service) logging() {
	l := s.in.Logging
	if l != nil && accept(&l.Driver, "none") {
		s.set(app+"resources.logs", api.Bytes(pod.MinLogs))
		s.omit("logging.driver", "the last %s of the output are kept", api.FormatBytes(pod.MinLogs))
	}
	var size types.UnitBytes
	if l == nil || !accept(&l.Driver, "", "json-file", "local") || size.DecodeMapstructure(l.Options["max-size"]) != nil {
		return
	}
	files, _ := strconv.ParseInt(l.Options["max-file"], 10, 64)
	s.set(app+"resources.logs", api.Bytes(max(int64(size)*max(files, 1), pod.MinLogs)))
	delete(l.Options, "max-size")
	delete(l.Options, "max-file")
}
