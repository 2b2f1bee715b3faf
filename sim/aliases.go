package sim

import (
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/registry"
)

// addAliases gives an alias to each pod that some edits apply.
func addAliases(edits []peer.Edit) {
	for i, e := range edits {
		if e.Kind == peer.EditApply && e.Key.Kind == pod.Kind().Table.Name {
			edits[i].Fields = e.Fields.Clone()
			edits[i].Fields[pod.FieldAlias] = "true"
		}
	}
}

// crowdAliases makes all machines choose the lowest free alias. Otherwise two would hardly ever choose the same.
func (w *World) crowdAliases() (err error) {
	kind := pod.Kind()
	step := &kind.Loops[slices.IndexFunc(kind.Loops, func(l lifecycle.Loop) bool { return l.Name == pod.LoopAddress })].Steps[0]

	decide := step.Decide
	step.Decide = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
		if in.Fields.Has(alias.Rival) {
			w.sometimes("two pods have chosen one alias")
		}
		return decide(&crowdedView{View: v}, in)
	}

	w.kinds[kind.Table.Name], err = registry.Compile(kind)
	return err
}

// crowdedView hides the machines, between which aliases are shared out. After that it hides the pod, which prefers some of them.
type crowdedView struct {
	lifecycle.View
	choosing bool
}

// Objects implements [lifecycle.View].
func (v *crowdedView) Objects(string) []*lifecycle.Object {
	v.choosing = true
	return nil
}

// Cluster implements [lifecycle.View].
func (v *crowdedView) Cluster() lifecycle.Cluster {
	if v.choosing {
		return emptyCluster{v.View.Cluster()}
	}
	return v.View.Cluster()
}

// emptyCluster finds no object by its key.
type emptyCluster struct{ wholeCluster }

// wholeCluster can be embedded, unlike [lifecycle.Cluster], which has a method of its own name.
type wholeCluster = lifecycle.Cluster

// Object implements [lifecycle.Cluster].
func (emptyCluster) Object(api.Key) (*lifecycle.Object, bool) { return nil, false }

// Peek implements [lifecycle.Cluster].
func (emptyCluster) Peek(api.Key) (*lifecycle.Object, bool) { return nil, false }

// aliases checks invariant 8 for aliases: containers run with that of their pod, and no two pods have the same. A pod that fits no
// machine runs no step, and so can't give up its alias.
func (c *checker) aliases() string {
	unplaced := map[string]bool{}
	for _, o := range c.w.members()[0].core.List("Pod") {
		schedule, _ := o.Eval.Step("schedule")
		unplaced[o.Object.ID] = schedule.State == lifecycle.StateBlocked
	}

	users := map[netip.Addr]string{}
	for _, m := range c.w.members() {
		for _, id := range sortedIDs(m.host.pods) {
			in, a := m.host.pods[id], m.host.nets[id].Alias
			if !a.IsValid() || unplaced[id] {
				continue
			}
			if other, taken := users[a]; taken && other != id {
				return fmt.Sprintf("%v is the alias of the pods %s and %s", a, id, other)
			}
			users[a] = id

			for _, name := range sortedIDs(in.containers) {
				if has := in.containers[name]; !has.status.Exited && has.alias != a.String() {
					return fmt.Sprintf("%s has the alias %v, and its container %s was started with %q", in.name, a, name, has.alias)
				}
			}
		}
	}
	return ""
}
