package pod

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// anySync reports whether one of some volumes is synchronous.
func anySync(c lifecycle.Cluster, needs ...lifecycle.Need) bool {
	return slices.ContainsFunc(needs, func(n lifecycle.Need) bool {
		if o, ok := c.Object(n.Key); ok && !o.Deleted && n.Fields == nil {
			return fields.VolumeSpec(o.Fields).Sync()
		}
		return fields.VolumeSpec(n.Fields).Sync()
	})
}

// SyncLacks returns the reasons why the machines can't make a volume synchronous. The users have the specs of pods.
// Silence and a shortage of room pass, so they don't count.
func SyncLacks(c lifecycle.Cluster, v volume.State, users []*lifecycle.Object) []string {
	var unfit []string
	fitting := 0
	for _, m := range c.Objects("Machine") {
		name := m.Key.Name
		if !c.Belongs(name) || c.Member(name).Untrusted {
			continue
		}
		if why := cmp.Or(Barred(c, v.Key.Namespace, nil, name), mismatchOf(m, users), volume.SyncLack(c, name)); why != "" {
			unfit = append(unfit, name+" "+why)
		} else {
			fitting++
		}
	}

	if fitting < 2 {
		return append([]string{fmt.Sprintf("it needs 2 managers that fit, and has %d", fitting)}, unfit...)
	}
	if lack := volume.SyncLack(c, v.Home()); lack != "" {
		return []string{fmt.Sprintf("its home %s %s", v.Home(), lack), "`peer volume move` takes a pod's volumes to another machine"}
	}
	return nil
}

// mismatchOf returns why the spec of a machine rules out some users, or "".
func mismatchOf(m *lifecycle.Object, users []*lifecycle.Object) (why string) {
	if fields.MachineLifecycle(m.Fields).Target() == api.TargetDrained {
		return "is drained"
	}

	machine := sched.Machine{Name: m.Key.Name, Labels: selector.Labels(m)}
	for _, u := range users {
		var excluded map[string][]string
		addExcluded(&excluded, u.Fields)
		why = cmp.Or(why, machine.Mismatch(maps.Collect(fields.PodSpec(u.Fields).Require().All()), excluded))
	}
	return why
}
