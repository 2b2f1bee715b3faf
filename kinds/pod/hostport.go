package pod

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/sched"
)

// HasHostPorts reports whether a pod's spec has a host port.
func HasHostPorts(f api.Fields) bool {
	return len(fields.PodSpecNetwork(f).PortRanges()) > 0 || mentions(f, ".hostPorts.")
}

// HostPorts returns the host ports of a pod's spec, sorted by number. Those of a range have no name.
func HostPorts(f api.Fields) (list []netstack.PodPort) {
	if !HasHostPorts(f) {
		return nil
	}
	list = append(rangePorts(f), mappedPorts(f, "hostPorts")...)
	slices.SortFunc(list, func(a, b netstack.PodPort) int { return cmp.Compare(a.Host, b.Host) })
	return list
}

// mappedPorts returns the ports of the machine that the containers name in a group of fields.
func mappedPorts(f api.Fields, group string) (list []netstack.PodPort) {
	for _, name := range f.Keys("spec.containers") {
		at := api.Child("spec.containers", name) + "."
		for _, port := range f.Keys(at + group) {
			list = append(list, netstack.PodPort{
				Name: port, Host: uint16(f.Int(api.Child(at+group, port))), Pod: uint16(f.Int(api.Child(at+"ports", port))),
			})
		}
	}
	return list
}

// ConnectedPorts returns those host ports of a pod that its step network has applied. The spec may have been edited since.
func ConnectedPorts(o *lifecycle.Object) []netstack.PodPort {
	made := o.Results["network"].Outputs
	rangesApply := made[connectedRanges] == o.Fields[FieldPortRanges]
	return slices.DeleteFunc(HostPorts(o.Fields), func(p netstack.PodPort) bool {
		if p.Name == "" {
			return !rangesApply
		}
		return fields.PodStatusNetwork(made).HostPorts().Get(p.Name) != int64(p.Host)
	})
}

// Published implements [lifecycle.Kind.Exclusive]. Every machine forwards a published port, so the cluster has it only once.
func Published(f api.Fields) (list []string) {
	if !fields.PodSpecNetwork(f).Publish() {
		return nil
	}
	for _, port := range hostNumbers(f) {
		list = append(list, fmt.Sprint("the published port ", port))
	}
	return list
}

// Sharing is the [lifecycle.Kind.Sharing] of published ports.
const Sharing = "publish another port, or share ports 80 and 443 by host name (see `peer explain site`)"

func hostNumbers(f api.Fields) (list []uint16) {
	for _, p := range HostPorts(f) {
		list = append(list, p.Host)
	}
	return list
}

// portHolders returns, for each wanted port that is taken on a machine, who has it: a program that
// listens on it, or the pod that has reserved it. It searches the pods only if one of them has
// reserved a port.
func portHolders(
	v lifecycle.View, machine string, pod api.Key, want []uint16, reserved map[uint16]int, listening map[int]codec.Raw,
) map[uint16]string {
	holders := map[uint16]string{}
	byPods := map[uint16]bool{}
	for _, port := range want {
		if by := listenerOn(listening, port); by != "" {
			holders[port] = portInUse(port, by)
		} else if reserved[port] > 0 {
			holders[port], byPods[port] = portTaken(port, "another pod"), true
		}
	}
	if len(byPods) == 0 {
		return holders
	}
	for o := range v.Find("Pod", func(o lifecycle.Outline) bool { return o.Key != pod && o.Machine == machine }) {
		for _, p := range HostPorts(o.Fields) {
			if byPods[p.Host] {
				delete(byPods, p.Host)
				holders[p.Host] = portTaken(p.Host, o.Key.String())
			}
		}
	}
	return holders
}

// listenerOn returns the program that listens on a port, or "".
func listenerOn(listening map[int]codec.Raw, port uint16) string {
	return text(listening[int(port)])
}

// isCrowded reports whether a pod shares a volume with siblings, one of which has its host port on the volume's machine.
// No move of the volume can help then.
func isCrowded(o *lifecycle.Object, need sched.Need, machines []sched.Machine) bool {
	shares := slices.ContainsFunc(Volumes(o.Key, o.Fields), func(n lifecycle.Need) bool { return n.Fields == nil })
	return shares && slices.ContainsFunc(machines, func(m sched.Machine) bool {
		return m.Name == need.Data && m.Siblings > 0 && sched.Taken(need.Ports, m.Ports) != ""
	})
}

const crowdedRemedy = "Pods that share a volume run on one machine: replace the host port with a Site, or run one pod"

func portTaken(port uint16, by string) string {
	return fmt.Sprintf("host port %d is taken by %s", port, by)
}

func portInUse(port uint16, by string) string { return (&host.PortInUse{Port: port, By: by}).Error() }

// portFreed reports whether a machine refused a pod because of a program that has ended since. A
// machine writes such a program into its object before it refuses a pod, so an object without the
// program is newer than the refusal.
func portFreed(v lifecycle.View, machine string, r refusal, want []uint16) bool {
	if !r.listener {
		return false
	}
	for _, o := range v.Objects("Machine") {
		if o.Key.Name == machine {
			return len(listening(o, want)) == 0
		}
	}
	return false
}

// Listeners returns who listens on the host ports of a pod's spec on a machine: programs, or parts of the cluster.
func Listeners(f api.Fields, machine *lifecycle.Object) (list []string) {
	by := listening(machine, hostNumbers(f))
	asText := func(a, b int) int { return cmp.Compare(strconv.Itoa(a), strconv.Itoa(b)) }
	for _, port := range slices.SortedFunc(maps.Keys(by), asText) {
		list = append(list, text(by[port]))
	}
	return list
}

// listening returns the programs that listen on these ports of a machine, by port.
func listening(machine *lifecycle.Object, ports []uint16) (by map[int]codec.Raw) {
	for _, port := range ports {
		program := rawField(machine, api.Child("status.listening", strconv.Itoa(int(port))))
		if program == "" {
			continue
		}
		if by == nil {
			by = map[int]codec.Raw{}
		}
		by[int(port)] = program
	}
	return by
}
