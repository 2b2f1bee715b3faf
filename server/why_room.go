package server

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// listenersFor returns who listens on a pod's host ports, by machine.
func listenersFor(c *peer.Core, o *lifecycle.Object) map[string][]string {
	by := map[string][]string{}
	for _, name := range o.Status().Keys("status.refused") {
		if machine, ok := c.See(api.Key{Kind: "Machine", Name: name}); ok {
			by[name] = pod.Listeners(o.Fields, machine.Object)
		}
	}
	return by
}

// makeRoom says what to do for a pod that no machine accepts. It derives the remedies from the machines'
// reasons, and lists the simplest first. listeners says who listens on the pod's host ports, by machine.
func makeRoom(status api.Fields, listeners map[string][]string) string {
	var drained, faulty []string
	cluster := false // has a host port of the pod, as it would on a new machine
	program, port, short, label := false, false, false, false
	for _, machine := range status.Keys("status.refused") {
		switch reason := status.String(api.Join("status", "refused", machine)); {
		case slices.ContainsFunc(listeners[machine], host.IsCluster):
			cluster, port = true, true
		case strings.Contains(reason, "drained"):
			drained = append(drained, machine)
		case strings.Contains(reason, "silent"), strings.Contains(reason, "not ready"):
			faulty = append(faulty, machine)
		case strings.Contains(reason, "in use on the host"):
			program, port = true, true
		case strings.Contains(reason, "host port"):
			port = true
		case strings.Contains(reason, "(needs "):
			label = true
		default:
			short = true
		}
	}
	var ways []string
	for _, machine := range drained {
		ways = append(ways, fmt.Sprintf("bring %s back with `peer machine resume %s`", machine, machine))
	}
	if len(faulty) > 0 {
		ways = append(ways, "check "+strings.Join(faulty, " and "))
	}
	if program {
		ways = append(ways, "stop the program that uses the port")
	}
	if port {
		ways = append(ways, "choose another host port")
	}
	if short {
		ways = append(ways, "reduce the requirements", "free some capacity")
	}
	if label {
		ways = append(ways, "label another machine with `peer machine label`")
	}
	if !cluster {
		ways = append(ways, "add a machine")
	}
	all := strings.Join(ways[:len(ways)-1], ", ")
	if len(ways) > 2 {
		all += ","
	}
	if all != "" {
		all += " or "
	}
	all += ways[len(ways)-1] + "."
	return strings.ToUpper(all[:1]) + all[1:]
}
