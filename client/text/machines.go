package text

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// Machines lists the machines of the cluster. It marks the one that answered.
func (s Style) Machines(m *apiv1.MachinesResponse, wide bool) string {
	head := []string{"MACHINE", "PHASE", "FOR", "ADDRESS", "PODS", "CPU", "MEMORY", "LABELS"}
	if wide {
		head = append(head, "VOTER", "STREAM", "PREFIX", "VERSION", "ID")
	}
	ranked := slices.ContainsFunc(m.GetMachines(), (*apiv1.MachineInfo).IsMember)
	if ranked {
		head = append(head, "RANK")
	}
	rows := [][]string{head}
	for _, i := range m.GetMachines() {
		row := []string{
			selfMark(i), orNone(i.GetPhase()), s.age(i.GetSinceMs()), orNone(i.GetAddress()), strconv.Itoa(int(i.GetPods())),
			api.FormatCPU(i.GetUsedCpuMilli()) + "/" + api.FormatCPU(i.GetCpuMilli()),
			size(i.GetUsedMemory()) + "/" + size(i.GetMemory()), orNone(labels(i.GetLabels())),
		}
		if wide {
			row = append(row, yes(i.GetVoter()), yes(i.GetConnected()), orNone(i.GetPrefix()), orNone(i.GetVersion()), i.GetId())
		}
		if ranked {
			row = append(row, i.GetRank())
		}
		rows = append(rows, row)
	}
	return s.wideIf(wide).Table(rows)
}

func selfMark(i *apiv1.MachineInfo) string {
	if i.GetSelf() {
		return i.GetName() + " *"
	}
	return i.GetName()
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return none
}

func labels(m map[string]string) string {
	var list []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		list = append(list, k+"="+m[k])
	}
	return strings.Join(list, ",")
}

// Images lists images and the machines that hold them.
func (s Style) Images(list []*apiv1.Image) string {
	rows := [][]string{{"IMAGE", "DIGEST", "SIZE", "MACHINE"}}
	for _, i := range list {
		rows = append(rows, []string{i.GetName(), shortDigest(i.GetDigest()), imageSize(i), i.GetMachine()})
	}
	return s.Table(rows)
}

func imageSize(i *apiv1.Image) string {
	switch {
	case !i.GetArriving():
		return size(i.GetSize())
	case i.GetSize() == 0:
		return "starting"
	case i.GetMissing() == 0:
		return "unpacking " + size(i.GetSize())
	}
	return fmt.Sprintf("%d%% of %s", 100-100*i.GetMissing()/i.GetSize(), size(i.GetSize()))
}

// Transfer describes an image that is arriving.
func Transfer(i *apiv1.Image) string {
	name, _, _ := strings.Cut(i.GetName(), "@")
	return fmt.Sprintf("%s fetches %s: %s", i.GetMachine(), name, imageSize(i))
}

// Top lists the resource usage of containers, sorted by CPU or memory, highest first.
func (s Style) Top(list []*apiv1.ContainerUsage, byMemory bool) string {
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b *apiv1.ContainerUsage) int {
		if byMemory {
			return cmp.Compare(b.GetMemory(), a.GetMemory())
		}
		return cmp.Compare(b.GetCpuMilli(), a.GetCpuMilli())
	})
	rows := [][]string{{"OBJECT", "CONTAINER", "MACHINE", "CPU", "MEMORY", "NET IN", "NET OUT", "DISK READ", "DISK WRITE"}}
	for _, u := range list {
		memory := "unknown" // the machine has no memory cgroup
		if u.GetMemory() > 0 {
			memory = size(u.GetMemory())
		}
		rows = append(rows, []string{
			client.KeyOf(u.GetKey()).String(), u.GetContainer(), u.GetMachine(),
			ofLimit(api.FormatCPU(u.GetCpuMilli()), u.GetCpuLimitMilli(), api.FormatCPU),
			ofLimit(memory, u.GetMemoryLimit(), size),
			rate(u.GetReceived()), rate(u.GetSent()), rate(u.GetDiskRead()), rate(u.GetDiskWritten()),
		})
	}
	return s.Table(rows)
}

// MachineUsage lists the usage of whole machines, beside their capacity.
func (s Style) MachineUsage(list []*apiv1.MachineUsage) string {
	rows := [][]string{{"MACHINE", "CPU", "MEMORY", "NET IN", "NET OUT", "DISK"}}
	for _, m := range list {
		rows = append(rows, []string{
			m.GetMachine(), ofLimit(api.FormatCPU(m.GetCpuMilli()), m.GetCpuSizeMilli(), api.FormatCPU),
			ofLimit(size(m.GetMemory()), m.GetMemorySize(), size), rate(m.GetReceived()), rate(m.GetSent()),
			ofLimit(size(m.GetDiskUsed()), m.GetDiskSize(), size),
		})
	}
	return s.Table(rows)
}

// rate formats bytes per second.
func rate(n int64) string { return size(n) + "/s" }

func ofLimit(used string, limit int64, format func(int64) string) string {
	if limit == 0 {
		return used
	}
	return used + "/" + format(limit)
}

// shortDigest shortens a digest to a length that people can compare.
func shortDigest(d string) string {
	const shown = len("sha256:") + 12
	return d[:min(len(d), shown)]
}

// Findings lists the problems that the doctor found on a machine.
func (s Style) Findings(d *apiv1.DoctorResponse) string {
	if len(d.GetFindings()) == 0 {
		return fmt.Sprintf("nothing on %s keeps the cluster from working\n", d.GetView().GetMachine())
	}
	var b strings.Builder
	for _, f := range d.GetFindings() {
		fmt.Fprintf(&b, "%s\n", f.GetWhat())
		if f.GetRule() != "" {
			fmt.Fprintf(&b, "  rule: %s\n", f.GetRule())
		}
		if f.GetRemedy() != "" {
			fmt.Fprintf(&b, "  to do: %s\n", f.GetRemedy())
		}
	}
	return b.String()
}
