package pod

import (
	"context"
	"fmt"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// FenceVariable is the environment variable with the fencing number of a leased pod. The pod passes
// the number to the storage that it writes to, which must refuse numbers lower than the highest
// that it has seen. This stops a machine that was paused and wakes up after its lease has ended.
const FenceVariable = "STARLING_FENCE"

// hold returns the fencing number for the pod's containers, and guards them. If the pod needs no
// lease, hold returns "" and removes the guard that it may have from before.
func hold(ctx context.Context, h host.Host, in lifecycle.Inputs, r containerReads) (string, error) {
	if r.Spec.OnLoss() != LossFailover && len(r.Leases) == 0 {
		return "", h.Leases().Drop(in.ID)
	}
	l, err := h.Leases().Hold(ctx, in.ID)
	if err != nil {
		return "", err
	}
	return strconv.FormatUint(l.Fence, 10), nil
}

// Leases returns the fencing numbers of the leases of a pod's volumes, by ID.
func Leases(status api.Fields) map[string]uint64 {
	fences := map[string]uint64{}
	for id, fence := range fields.PodStatus(status).Leases().All() {
		fences[id] = uint64(fence)
	}
	return fences
}

// FieldTicket is the field by which a parent lets a pod start at most once.
const FieldTicket = "spec.parent.ticket"

// ExitUnknown is the exit code of the containers of a pod whose ticket another start has used.
const ExitUnknown = -1

// TicketID returns the ID of the lease that is a pod's ticket.
func TicketID(podID string) string { return podID + "-ticket" }

// CodeAwaitsName is the code of the step container in a pod that has got its ticket while a double has its name.
const CodeAwaitsName = api.AlreadyExists

// HasTicket reports whether the results of a pod show that the voters have given it its ticket.
func HasTicket(o *lifecycle.Object) bool {
	r := o.Results["container"]
	return r.Code == CodeAwaitsName || codec.Decode[containerOutputs](r.Outputs).Setting != ""
}

// ResultUnknown reports whether a pod has ended with [ExitUnknown].
func ResultUnknown(o *lifecycle.Object) bool {
	_, code := FailedExit(o.Results["container"].Outputs)
	return code == ExitUnknown
}

// setting identifies the machine and the data with which a pod runs. If that changes, its containers would start again.
// The prefix tells a machine from an earlier one of its name. The hash is stored, so it has to stay one of the flat fields.
func setting(h host.Host, reads api.Fields) string {
	return config.Version(fmt.Sprint(h.Facts().OwnPrefix(), reads.Sub("status.volumes"), reads.Sub("status.leases")))
}
