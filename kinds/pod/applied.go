package pod

import (
	"context"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// fieldApplied names the edits of a parent's pod for which its machine has last checked the containers.
//
// The results alone can't tell a parent that a pod is at rest. If an edit undoes the one before, the old results fit again,
// while the machine may still be restarting the containers for the edit in between.
const fieldApplied = "status.loops." + LoopContainer + ".applied"

// apply runs the containers, and records the edits for the pod's parent. The pods of jobs don't roll out.
func apply(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	wakeDependencies(ctx, h, in)

	out, err := start(ctx, h, in)
	if parent := fields.PodSpec(in.Fields).Parent(); err != nil || !parent.HasID() || parent.HasTicket() {
		return out, err
	}

	out = out.Clone() // they may be the previous outputs
	out[fieldApplied] = appliedValue(in.Heads)
	return out, nil
}

func appliedValue(heads uint64) string { return api.Str(strconv.FormatUint(heads, 16)) }

// Unconfirmed reports whether a pod's machine has yet to check its containers after the last edit. It is false for the pods of
// machines with version 0.1.0, which record no edits.
func Unconfirmed(o *lifecycle.Object) bool {
	r := o.Results["container"]
	return r.Phase == lifecycle.PhaseDone && r.Outputs.Has(fieldApplied) && r.Outputs[fieldApplied] != appliedValue(o.Heads)
}
