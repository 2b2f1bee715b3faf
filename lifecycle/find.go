package lifecycle

import (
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
