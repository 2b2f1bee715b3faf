package pod

import (
	"slices"

	"starling.dev/starling/lifecycle"
)

// Notices returns the problems that hold up no step, for the containers of a pod or of a parent's pods.
//
// Deprecated: the findings of the calls Why and Status include them.
func Notices(of *lifecycle.Object, pods []*lifecycle.Object) (list []string) {
	for _, o := range pods {
		if o.ID != of.ID && o.Fields.String("spec.parent.id") != of.ID {
			continue
		}
		for _, f := range notices(o) {
			list = append(list, f.Sentence)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// MustLeave reports whether a pod has to move, because its machine is barred.
//
// Deprecated: [MoveOf] covers all reasons for a move.
func MustLeave(o *lifecycle.Object, c lifecycle.Cluster) bool {
	machine := machineOf(o)
	return machine != "" && Barred(c, o.Key.Namespace, o.Fields, machine) != "" && !isAnchored(o, c)
}
