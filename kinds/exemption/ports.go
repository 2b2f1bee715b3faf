package exemption

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// The names of the topics about the ports of machines.
const (
	PastFirewall  = "past-firewall"
	BothProtocols = "both-protocols"
	LocalVisitors = "local-visitors"
)

func pastFirewall() Topic {
	return Topic{
		Name: PastFirewall, Keeps: "passes the machines' firewalls",
		Before: "Open the port in the firewall of each machine that clients use, as with `ufw allow PORT/tcp`.",
		Uses:   func(c lifecycle.Cluster) []Use { return portUses(c, pod.HostRuns) },
	}
}

func bothProtocols() Topic {
	return Topic{
		Name: BothProtocols, Keeps: "opens both TCP and UDP",
		Before: "If the port needs UDP, apply its Compose file again, or name it in spec.protocols.",
		Uses: func(c lifecycle.Cluster) []Use {
			return append(portUses(c, pod.HostRuns), portUses(c, pod.LoopbackRuns)...)
		},
	}
}

func localVisitors() Topic {
	return Topic{
		Name: LocalVisitors, Keeps: "shows some clients from outside under addresses of the cluster",
		Before: "If the program admits these clients by address, add 64:ff9b:1::/48 and 192.0.0.5 to its rules. " +
			"If it listens only on 0.0.0.0 and has run since before the upgrade, restart it.",
		Uses: func(c lifecycle.Cluster) []Use {
			uses := portUses(c, pod.HostRuns)
			for _, o := range c.Objects("Service") {
				if !o.Deleted && o.Fields.Has("spec.pool") {
					uses = append(uses, Use{Object: o.Key})
				}
			}
			return uses
		},
	}
}

// portUses returns a use for some ports of each workload. Pods count too, since those of an earlier revision may have other ports.
func portUses(c lifecycle.Cluster, runs func(api.Fields) []pod.PortRun) (uses []Use) {
	for _, o := range slices.Concat(c.Objects("Deployment"), c.Objects("Job"), c.Objects("Pod")) {
		for _, run := range runs(o.Fields) {
			if !o.Deleted {
				uses = append(uses, Use{Object: workloadOf(o), Detail: run.String()})
			}
		}
	}
	return uses
}

// OnMachine returns the use of [PastFirewall] for some ports of a workload on one machine. A takeover from Docker records it.
func OnMachine(workload api.Key, run pod.PortRun, machine string) Use {
	return Use{Object: workload, Detail: run.String() + " on " + machine}
}

// Port is a port of a machine, or a range, with the earlier defaults that it keeps there.
type Port struct {
	pod.PortRun
	PastFirewall, BothProtocols, LocalVisitors bool
}

// Ports holds the ports of one workload.
type Ports []Port

// PortsOf returns the host ports and loopback ports of a pod or workload, as they are on a machine.
func PortsOf(c lifecycle.Cluster, o *lifecycle.Object, machine string) (list Ports) {
	for _, run := range slices.Concat(pod.HostRuns(o.Fields), pod.LoopbackRuns(o.Fields)) {
		u := Use{Object: workloadOf(o), Detail: run.String()}
		list = append(list, Port{
			PortRun: run, BothProtocols: Covers(c, BothProtocols, u), LocalVisitors: Covers(c, LocalVisitors, u),
			PastFirewall: Covers(c, PastFirewall, u) || Covers(c, PastFirewall, OnMachine(u.Object, run, machine)),
		})
	}
	return list
}

// Of returns the entry that has a port, or the zero value.
func (list Ports) Of(port uint16) Port {
	for _, p := range list {
		if p.Has(port) {
			return p
		}
	}
	return Port{}
}

// Only is like [pod.Protocols.Only], after the exemptions.
func (list Ports) Only(named pod.Protocols, port uint16) string {
	if list.Of(port).BothProtocols {
		return ""
	}
	return named.Only(port)
}
