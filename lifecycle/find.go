package lifecycle

import (
	"iter"

	"starling.dev/starling/api"
)

// Outline holds the facts that a peer knows about an object without decoding it.
type Outline struct {
	Key api.Key
	// Parent is the key of its parent, as in deployment/web, or "".
	Parent string
	// Machine is its status.machine, or "".
	Machine string
	// MayBeStopped is false if its own lifecycle.target is known not to be stopped.
	MayBeStopped bool
}

// OutlineOf returns the outline of a decoded object.
func OutlineOf(o *Object) Outline {
	return Outline{
		Key: o.Key, Parent: o.Fields.String("spec.parent.object"), Machine: o.Select("status.machine").String("status.machine"),
		MayBeStopped: o.Fields.String("lifecycle.target") == api.TargetStopped,
	}
}

// Finder is a [View] that has the outlines of its objects.
type Finder interface {
	// Find implements the function [Find].
	Find(kind string, wanted func(Outline) bool) iter.Seq[*Object]
}

// Find yields the objects of [View.Objects] whose outline is wanted. Prefer it for pods: a peer keeps few of them decoded,
// and Find decodes only those that it yields. It calls wanted in no particular order.
func Find(v View, kind string, wanted func(Outline) bool) iter.Seq[*Object] {
	if finder, ok := v.(Finder); ok {
		return finder.Find(kind, wanted)
	}

	return func(yield func(*Object) bool) {
		for _, o := range v.Objects(kind) {
			if wanted(OutlineOf(o)) && !yield(o) {
				return
			}
		}
	}
}
