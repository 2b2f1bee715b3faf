package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
)

// loopbackFields are read by no step, so a port that is taken keeps no pod from running.
var loopbackFields = []api.Field{
	{Path: "spec.containers.*.loopbackPorts.*", Type: api.TypePort,
		Doc: "A port at 127.0.0.1 of the pod's machine that leads to the container's port of this name; see spec.protocols. If it is " +
			"taken, the pod runs without it. It opens once no other program has listened on it for a minute. A host port takes it " +
			"over. Listing a port that another namespace lists, here or in hostPorts, needs the role privileged. Connections end " +
			"when the peer restarts."},
}

// LoopbackPortTaken is the code of a finding that a pod's machine has.
const LoopbackPortTaken = "LoopbackPortTaken"

var loopbackDocs = []finding.Doc{
	{Code: LoopbackPortTaken, Means: "The pod runs without one of its loopbackPorts, because a program, a pod or the cluster has that port."},
}

// LoopbackPorts returns the ports at 127.0.0.1 that a pod's spec asks for.
func LoopbackPorts(f api.Fields) []netstack.PodPort {
	if !mentions(f, ".loopbackPorts.") {
		return nil
	}
	return mappedPorts(f, "loopbackPorts")
}
