package sched

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// Machine is a candidate as the deciding peer sees it.
type Machine struct {
	Name   string
	Labels map[string]string
	// CPU (thousandths of a core) and Memory (bytes) are the capacity for pods.
	CPU, Memory int64
	// UsedCPU and UsedMemory are the reservations of other pods.
	UsedCPU, UsedMemory int64
	// Pods is the number of other pods placed there. Siblings is the number of those with the same
	// parent as the pod to place.
	Pods, Siblings int
	// Kin is the number of the pod's kin there, if the need has any.
	Kin int
	// Ports maps each taken host port to a sentence that names its holder: a pod or a program.
	Ports map[uint16]string
	// Standing is "ready", or the reason why the machine runs no pods: "is drained", "is silent".
	Standing string
	// Fault is the reason why the machine takes no new pods; empty if it does. Its present pods stay.
	Fault string
	// Barred is the reason why a rule of the cluster keeps this pod off the machine; empty if none does.
	Barred string
}

// Need is the demand of one pod.
type Need struct {
	ID          string // breaks ties
	CPU, Memory int64
	Ports       []uint16 // host ports, sorted
	Require     map[string]string
	Exclude     map[string][]string // values that a label must not have
	// Previous is the pod's current machine. The pod stays there if it fits.
	Previous string
	// Prefer is a machine that comes even before that. Optional.
	Prefer string
	// Spread is a label over whose values siblings are spread. Optional.
	Spread string
	// Data is the machine that holds the data of the pod's volumes, the only one that can run the
	// pod; "" without such data.
	Data string
	// Parent is the identity of the pod's parent, "" for none. Slot is the pod's number among its siblings.
	Parent string
	Slot   int
	// Kin describes the pods to stay away from if possible. Optional.
	Kin Kin
	// Together puts the pod beside its siblings if possible. It overrides Spread and Kin.
	Together bool
	// Refused maps machines that refused the pod in this generation to their reasons.
	Refused map[string]string
	// RefusedFor has the codes of these reasons. The default is [RefusedBefore].
	RefusedFor map[string]Code
}

// Refusal is the reason why one machine can't run the pod.
type Refusal struct {
	Machine string
	Reason  string // for people
	Code    Code   // for programs
}

// Code is the kind of a refusal. Callers can have their own; see [Need].
type Code string

// The codes of refusals.
const (
	RefusedData     Code = "data"     // the pod's volumes are on another machine
	RefusedBarred   Code = "barred"   // a rule of the cluster keeps the pod off the machine
	RefusedStanding Code = "standing" // the machine runs no pods
	RefusedFault    Code = "fault"    // it takes no new ones
	RefusedLabel    Code = "label"    // it lacks a required label, or has an excluded one
	RefusedCapacity Code = "capacity" // it has too little free processor time or memory
	RefusedPort     Code = "port"     // a host port is taken
	RefusedBefore   Code = "before"   // it has refused the pod itself
)

// Placement is a decision with its reasons.
type Placement struct {
	Machine  string // empty when no machine fits
	Refusals []Refusal
}

// Place chooses a machine. A pod stays on its machine as long as it fits there. Otherwise Place
// prefers the machines with the fewest siblings, then other kin, then the largest free share after placing (the
// lesser of CPU and memory), then the highest rendezvous hash.
func Place(need Need, machines []Machine) Placement {
	if slices.ContainsFunc(machines, func(m Machine) bool { return m.Name == need.Prefer && refuse(need, &m).Reason == "" }) {
		return Placement{Machine: need.Prefer}
	}
	var p Placement
	var fitting []*Machine
	for i := range machines {
		m := &machines[i]
		if r := refuse(need, m); r.Reason != "" {
			p.Refusals = append(p.Refusals, r)
			continue
		}
		if m.Name == need.Previous {
			return Placement{Machine: m.Name}
		}
		fitting = append(fitting, m)
	}
	switch {
	case len(fitting) == 0:
	case need.Together:
		need.Slot = 0 // siblings that are placed at the same moment choose alike
		p.Machine = choose(need, fewest(fitting, func(m *Machine) int { return -m.Siblings })).Name
	default:
		fitting, need.Slot = emptiestZone(need, machines, fitting)
		p.Machine = choose(need, amongKin(need.Kin, machines, fitting)).Name
	}
	slices.SortFunc(p.Refusals, func(a, b Refusal) int { return strings.Compare(a.Machine, b.Machine) })
	return p
}

// emptiestZone returns the fitting machines of a zone with the fewest siblings. Like choose, it starts at the pod's slot.
// It also returns the pod's number within the zone.
func emptiestZone(need Need, all []Machine, fitting []*Machine) ([]*Machine, int) {
	if need.Spread == "" {
		return fitting, need.Slot
	}
	siblings, zones := map[string]int{}, []string{}
	for _, m := range all {
		siblings[m.Labels[need.Spread]] += m.Siblings
	}
	for _, m := range fitting {
		zones = append(zones, m.Labels[need.Spread])
	}
	slices.SortFunc(zones, func(a, b string) int { return cmp.Compare(Score(need.Parent, a), Score(need.Parent, b)) })
	zones = slices.Compact(zones)
	first := max(need.Slot, 0) % len(zones)
	best := slices.MinFunc(slices.Concat(zones[first:], zones[:first]), func(a, b string) int { return siblings[a] - siblings[b] })
	return slices.DeleteFunc(fitting, func(m *Machine) bool { return m.Labels[need.Spread] != best }), need.Slot / len(zones)
}

// near is how much less of a machine may be free, in thousandths, than of the emptiest one for
// siblings to be spread over it too.
const near = 250

// choose picks one of the fitting machines with the fewest siblings. Peers often place siblings at
// the same moment, and see only some of the others or none. To keep them from all taking the
// emptiest machine, choose puts the nearly as empty machines in an order that all siblings share,
// and starts at the pod's slot.
func choose(need Need, fitting []*Machine) *Machine {
	emptier := func(a, b *Machine) int { return better(need, a, b) }
	few := slices.MinFunc(fitting, func(a, b *Machine) int { return cmp.Compare(a.Siblings, b.Siblings) }).Siblings
	if need.Parent != "" {
		least := share(need, slices.MaxFunc(fitting, emptier)) - near
		ring := slices.DeleteFunc(slices.Clone(fitting), func(m *Machine) bool { return share(need, m) < least })
		slices.SortFunc(ring, func(a, b *Machine) int {
			return cmp.Or(cmp.Compare(Score(need.Parent, a.Name), Score(need.Parent, b.Name)), strings.Compare(a.Name, b.Name))
		})
		for i := range ring {
			if m := ring[(need.Slot+i)%len(ring)]; m.Siblings == few {
				return m
			}
		}
	}
	return slices.MaxFunc(slices.DeleteFunc(fitting, func(m *Machine) bool { return m.Siblings > few }), emptier)
}

// better compares two machines by a total order, so that the order of the input does not matter.
func better(need Need, a, b *Machine) int {
	return cmp.Or(
		cmp.Compare(share(need, a), share(need, b)),
		cmp.Compare(Score(need.ID, a.Name), Score(need.ID, b.Name)),
		strings.Compare(b.Name, a.Name),
	)
}

// Each pod weighs this much beside its reservation when machines are compared. Otherwise all pods
// that reserve nothing would go to the emptiest machine.
const (
	podCPU    = 100      // thousandths of a core
	podMemory = 64 << 20 // bytes
)

// share returns a machine's score: the free share of its capacity after placing, in thousandths,
// for CPU or memory, whichever is lower. It is 1000 for an empty machine and a pod that reserves
// nothing, and may be negative for a machine with many pods that reserve little.
func share(need Need, m *Machine) int64 {
	left := func(have, used, want int64) int64 {
		if have <= 0 {
			return 0
		}
		return (have - used - want) * 1000 / have
	}
	pods := int64(m.Pods)
	return min(left(m.CPU, m.UsedCPU+pods*podCPU, need.CPU), left(m.Memory, m.UsedMemory+pods*podMemory, need.Memory))
}

// refuse returns why the machine can't take the pod. The reason is empty if it can.
func refuse(need Need, m *Machine) Refusal {
	if need.Data != "" && need.Data != m.Name {
		return Refusal{m.Name, "does not have the data of its volumes", RefusedData}
	}
	if m.Barred != "" {
		return Refusal{m.Name, m.Barred, RefusedBarred}
	}
	if m.Standing != "ready" {
		return Refusal{m.Name, m.Standing, RefusedStanding}
	}
	if m.Fault != "" && m.Name != need.Previous {
		return Refusal{m.Name, m.Fault, RefusedFault}
	}
	if why := m.Mismatch(need.Require, need.Exclude); why != "" {
		return Refusal{m.Name, why, RefusedLabel}
	}
	if why := Short(need.CPU, need.Memory, m.CPU-m.UsedCPU, m.Memory-m.UsedMemory, m.CPU, m.Memory); why != "" {
		return Refusal{m.Name, why, RefusedCapacity}
	}
	if why := Taken(need.Ports, m.Ports); why != "" {
		return Refusal{m.Name, why, RefusedPort}
	}
	return Refusal{m.Name, need.Refused[m.Name], cmp.Or(need.RefusedFor[m.Name], RefusedBefore)}
}

// Short returns which resources are short, with numbers, or "". CPU is in thousandths of a
// core, memory in bytes.
func Short(needCPU, needMemory, freeCPU, freeMemory, allCPU, allMemory int64) string {
	freeCPU, freeMemory = max(freeCPU, 0), max(freeMemory, 0) // a pod that needs nothing fits anywhere
	var short []string
	if needCPU > freeCPU {
		short = append(short, fmt.Sprintf("cpu: needs %s, has %s free of %s", api.FormatCPU(needCPU), api.FormatCPU(freeCPU), api.FormatCPU(allCPU)))
	}
	if needMemory > freeMemory {
		short = append(short, fmt.Sprintf("memory: needs %s, has %s free of %s", memory(needMemory), memory(freeMemory), memory(allMemory)))
	}
	return strings.Join(short, "; ")
}

// maxNamed limits the ports that a reason names. A range has thousands.
const maxNamed = 5

// Taken returns who holds the wanted host ports, or "".
func Taken(want []uint16, holders map[uint16]string) string {
	var taken []string
	for _, port := range want {
		if by, ok := holders[port]; ok {
			taken = append(taken, by)
		}
	}
	if more := len(taken) - maxNamed; more > 0 {
		taken = append(taken[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(taken, "; ")
}

// memory formats bytes exactly if that is short, otherwise rounded down to whole Mi.
func memory(b int64) string {
	if exact := api.FormatBytes(b); len(exact) <= len("1024Mi") {
		return exact
	}
	return api.FormatBytes(b >> 20 << 20)
}

// Score is the rendezvous (highest random weight) hash of an object and a member,
// after Thaler and Ravishankar, "A Name-Based Mapping Scheme for Rendezvous" (1996).
func Score(object, member string) uint64 {
	sum := sha256.Sum256(append(append(append(make([]byte, 0, 128), object...), 0), member...))
	return binary.BigEndian.Uint64(sum[:])
}

// Executor returns the member with the highest score; ties go to the lesser name. When a member
// leaves, only its own objects move.
func Executor(object string, members []string) string {
	best, score := "", uint64(0)
	for _, m := range members {
		s := Score(object, m)
		if best == "" || s > score || (s == score && m < best) {
			best, score = m, s
		}
	}
	return best
}
