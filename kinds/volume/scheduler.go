package volume

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// This file has the steps of the scheduler. The decisions of locate and schedule are in states.go.

// locateStep implements [lifecycle.Step.Decide].
func locateStep(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out, err := locate(codec.Decode[locateReads](in.Fields), codec.Decode[locateStatus](in.Previous), locateFactsOf(v, in.Key))
	return codec.Encode(out), err
}

// lostWith returns the error of a lost volume. It names the machine that had the data.
func lostWith(machine string, last locateStatus, belongs func(machine string) bool) error {
	// The claims of a removed machine no longer count, so they name an earlier home or none.
	if !belongs(last.Machine.Value) || machine == "" {
		machine = cmp.Or(last.Machine.Value, last.Lost.Value, machine)
	}
	return &lifecycle.Error{
		Code: api.VolumeLost, Wait: true, Outputs: codec.Encode(locateStatus{Lost: codec.Some(machine)}),
		Message: fmt.Sprintf("its data is on %s, which no longer belongs to the cluster", cmp.Or(machine, "a machine")),
	}
}

// inGroup returns a step that decides for a volume's group. A reason makes it wait, with its outputs.
func inGroup[T any](pods Pods, decide func(*group) (out T, why string)) func(lifecycle.View, lifecycle.Inputs) (lifecycle.Outputs, error) {
	return func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
		c := v.Cluster()
		o, _ := c.Object(in.Key)

		out, why := decide(groupOf(c, pods, o))
		if why != "" {
			return nil, &lifecycle.Error{Code: api.VolumeUnplaced, Message: why, Wait: true, Outputs: codec.Encode(out)}
		}
		return codec.Encode(out), nil
	}
}

// schedule chooses the target. The other volumes of a group follow its leader if they can.
func (g *group) schedule() (scheduleStatus, string) {
	machine, why := g.volumes[0].Target(), ""
	if g.leads() || (machine == g.self.Home() && draining{g}.stays()) {
		machine, why = chooseTarget(g.moveFacts())
	} else if !g.usable(machine, 0) {
		machine, why = g.self.Home(), fmt.Sprintf("it has to be with %s, whose machine is drained, silent or removed", g.volumes[0].Key)
	} else if !g.allowed(machine) {
		machine, why = g.self.Home(), fmt.Sprintf("it has to be with %s, whose machine the namespace rules out", g.volumes[0].Key)
	} else if lack := syncLack(g, machine); lack != "" {
		machine, why = g.self.Home(), fmt.Sprintf("it has to be with %s, whose machine %s", g.volumes[0].Key, lack)
	}
	return scheduleStatus{Target: machine}, why
}

// spread chooses the machines for the copies.
func (g *group) spread() (spreadStatus, string) {
	want, list := int(g.self.spec().Copies()), g.spares()
	avoid := append(g.refused(), g.self.Home())
	for near := (zoning{g}).lostNear(list); len(list) < want; near-- {
		machine, why := zoning{g}.fitCopy(slices.Concat(list, avoid), near > 0)
		if machine == "" {
			return spreadStatus{Assigned: list}, fmt.Sprintf("it has %d of %d copies, and %s", len(list), want, why)
		}
		list = append(list, machine)
	}
	list = zoning{g}.keep(list, want)
	why := make([]string, want)
	for i, machine := range list {
		if g.leads() || !slices.Contains(g.volumes[0].assigned(), machine) {
			list[i], why[i] = g.roomier(forCopy, machine, slices.Concat(avoid, list)...)
		}
	}
	replaced, stays := g.evacuationTo(list)
	return spreadStatus{Assigned: list, Replaced: replaced}, cmp.Or(append(why, stays)...)
}
