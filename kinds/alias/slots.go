package alias

import (
	"net/netip"
	"path"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// FieldSlots lists, in the status of a deployment, the last alias of each slot. A slot's next pod takes it again, for example
// after a stop and a start, because programs such as nginx resolve a name only once.
const FieldSlots = "status.loops.address.slots"

// derivedSlots is the derived field with the value that [FieldSlots] should have.
const derivedSlots = "aliasSlots"

// maxSlots limits the list, since a result is written whole.
const maxSlots = 32

// DeriveSlots adds the field that [WithSlots] reads, unless no child of the parent has ever had an alias.
func DeriveSlots(parent *lifecycle.Object, children []lifecycle.ChildState, fields api.Fields) {
	list := slices.Clone(parent.Results["address"].Outputs.Strings(FieldSlots))
	for _, c := range children {
		a := Of(c.Object)
		if !a.IsValid() || c.Object.Deleted {
			continue
		}
		if slot := int(c.Object.Fields.Int("spec.parent.slot")); slot >= 0 && slot < maxSlots {
			list = append(list, make([]string, max(slot+1-len(list), 0))...)
			list[slot] = a.String()
		}
	}
	if len(list) > 0 {
		fields[derivedSlots] = api.List(list...)
	}
}

// WithSlots makes a parent's loop address write [FieldSlots]. Its outputs outlast a stop, unlike those of the step that
// creates the pods.
func WithSlots(loop lifecycle.Loop) lifecycle.Loop {
	step := &loop.Steps[0]
	decide := step.Decide
	step.Reads, step.Outputs = append(step.Reads, derivedSlots), append(step.Outputs, FieldSlots)
	step.Decide = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
		out, err := decide(v, in)
		if err == nil && in.Fields.Has(derivedSlots) {
			out[FieldSlots] = in.Fields[derivedSlots]
		}
		return out, err
	}
	return loop
}

// inherited returns the alias that the previous pod in a pod's slot had, if it is free and in the current range.
func inherited(v lifecycle.View, pod api.Key, current netip.Prefix) netip.Addr {
	o, ok := v.Cluster().Object(pod)
	if !ok {
		return netip.Addr{}
	}
	key, slot := o.Fields.String("spec.parent.object"), int(o.Fields.Int("spec.parent.slot"))
	parent, ok := v.Cluster().Object(api.Key{Kind: "Deployment", Namespace: pod.Namespace, Name: path.Base(key)})
	if !ok || parent.Key.String() != key {
		return netip.Addr{}
	}
	list := parent.Select(FieldSlots).Strings(FieldSlots)
	if slot < 0 || slot >= len(list) {
		return netip.Addr{}
	}
	a := In(api.Fields{Field: api.Str(list[slot])})
	if !current.Contains(a) || len(holders(v, token(netstack.AliasNumber(a)))) > 0 {
		return netip.Addr{}
	}
	return a
}
