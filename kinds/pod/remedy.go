package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

// The codes of the scheduler's refusals that only pods have.
const (
	refusedDrained      sched.Code = "drained"
	refusedProgram      sched.Code = "program"       // a program of the machine has a host port
	refusedClusterPort  sched.Code = "cluster port"  // the cluster has a host port, as it would on a new machine
	refusedTunnelPort   sched.Code = "tunnel port"   // the same, but it is the port of WireGuard, which can move
	refusedApart        sched.Code = "apart"         // the machine runs a pod that this one must stay away from
	refusedMemoryCgroup sched.Code = "memory cgroup" // the machine can't limit memory
	refusedDevice       sched.Code = "device"        // the machine lacks a device
)

// placeAgain places a pod as if now, wherever its volumes are.
func placeAgain(v lifecycle.Cluster, o *lifecycle.Object) sched.Placement {
	in := lifecycle.Inputs{Key: o.Key, ID: o.ID, Rev: o.Rev, Fields: o.Status(), Previous: o.Results["schedule"].Outputs}
	maps.Copy(in.Fields, o.Fields)
	maps.Copy(in.Fields, o.Derived)

	request := requestOf(in)
	need := request.need(v)
	machines := request.machines(v, &need)
	return sched.Place(need, machines)
}

// refusalsOf places a pod again, and returns the machines' reasons. fits is true if one takes it.
func refusalsOf(v lifecycle.Cluster, o *lifecycle.Object) (list []sched.Refusal, fits bool) {
	p := placeAgain(v, o)
	for _, r := range p.Refusals {
		if machine, ok := v.Object(api.Key{Kind: "Machine", Name: r.Machine}); ok {
			r.Code = preciseCode(r.Code, o.Fields, machine, v.Member(r.Machine).Alive)
		}
		list = append(list, r)
	}
	return list, p.Machine != ""
}

// preciseCode tells apart the refusals that have one code in the scheduler, but different remedies.
func preciseCode(code sched.Code, spec api.Fields, machine *lifecycle.Object, alive bool) sched.Code {
	switch listeners := Listeners(spec, machine); {
	case code == sched.RefusedBarred:
		return code
	case slices.Contains(listeners, host.ByPeer), slices.Contains(listeners, host.BySites):
		return refusedClusterPort
	case slices.Contains(listeners, host.ByTunnel):
		return refusedTunnelPort
	case code == sched.RefusedPort && len(listeners) > 0:
		return refusedProgram
	case code == sched.RefusedStanding && alive:
		return refusedDrained
	}
	return code
}

// makeRoom says what to do for a pod that no machine accepts. It lists the simplest remedies first.
func makeRoom(refusals []sched.Refusal) (r finding.Remedy) {
	by := map[sched.Code][]string{}
	for _, refusal := range refusals {
		by[refusal.Code] = append(by[refusal.Code], refusal.Machine)
	}
	has := func(codes ...sched.Code) bool {
		return slices.ContainsFunc(codes, func(code sched.Code) bool { return len(by[code]) > 0 })
	}

	var ways []string
	for i, machine := range by[refusedDrained] {
		command := "peer machine resume " + machine
		ways = append(ways, fmt.Sprintf("bring %s back with `%s`", machine, command))
		if i == 0 {
			r.Command = command
		}
	}

	faulty := slices.Sorted(slices.Values(slices.Concat(by[sched.RefusedStanding], by[sched.RefusedFault])))
	for _, way := range []struct {
		applies bool
		text    string
	}{
		{len(faulty) > 0, "check " + strings.Join(faulty, " and ")},
		{has(refusedProgram), "stop the program that uses the port"},
		{has(refusedProgram, refusedClusterPort, refusedTunnelPort, sched.RefusedPort), "choose another host port"},
		{has(refusedTunnelPort), "move the tunnel by adding --wireguard-port=PORT to the flags of `peer install` on " +
			strings.Join(by[refusedTunnelPort], " or ")},
		{has(sched.RefusedCapacity, sched.RefusedBefore), "reduce the requirements"},
		{has(sched.RefusedCapacity, sched.RefusedBefore), "free some capacity"},
		{has(refusedDevice), "connect the device (a CDI device also needs its file in /etc/cdi)"},
		{has(refusedDevice), "remove it from the spec"},
		{has(refusedApart), "run fewer pods"},
		{has(refusedMemoryCgroup), "remove the memory limit"},
		{has(refusedMemoryCgroup), "turn the memory cgroup on as `peer doctor` on " + strings.Join(by[refusedMemoryCgroup], " or ") + " says"},
		{has(sched.RefusedLabel), "label another machine with `peer machine label`"},
		{has(sched.RefusedBarred), "allow it on " + strings.Join(by[sched.RefusedBarred], " or ")},
		{!has(refusedClusterPort, refusedTunnelPort), "add a machine"},
	} {
		if way.applies {
			ways = append(ways, way.text)
		}
	}

	r.Text = alternatives(ways)
	return r
}

// alternatives joins one or more clauses to a sentence.
func alternatives(ways []string) string {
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
