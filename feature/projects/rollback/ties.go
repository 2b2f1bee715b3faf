package rollback

import (
	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
)

// TiesLeftBy returns the [pod.Ties] of a deleted deployment, to which its successor returns. Any other object has none.
func TiesLeftBy(o *crdt.Object) api.Fields {
	if !o.Deleted() {
		return nil
	}
	return pod.Ties(statusOf(o))
}
