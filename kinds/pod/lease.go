package pod

import (
	"context"
	"fmt"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/lifecycle"
)

// FenceVariable is the environment variable with the fencing number of a leased pod. The pod passes
// the number to the storage that it writes to, which must refuse numbers lower than the highest
// that it has seen. This stops a machine that was paused and wakes up after its lease has ended.
const FenceVariable = "STARLING_FENCE"

// hold returns the fencing number for the pod's containers, and guards them. If the pod needs no
// lease, hold returns "" and removes the guard that it may have from before.
func hold(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (string, error) {
	if in.Fields.String("spec.onLoss") != LossFailover && len(Leases(in.Fields)) == 0 {
		return "", h.Leases().Drop(in.ID)
	}
	if !h.Has(stephost.Leases) {
		return "", fmt.Errorf("start %s: %w", in.Key, stephost.ErrNoLeases)
	}
	l, err := h.Leases().Hold(ctx, in.ID)
	if err != nil {
		return "", err
	}
	return strconv.FormatUint(l.Fence, 10), nil
}

// MayInherit reports whether an object is a pod with a lease of its own, which a machine is likely to take from a silent one.
func MayInherit(c lifecycle.Cluster, o *lifecycle.Object, machine string) bool {
	r := o.Results["container"]
	if !r.Outputs.Has("status.fence") || o.Deleted || WaitsForMachine(o.Fields) || c.Member(r.Executor).Alive {
		return false
	}
	return machineOf(o) == machine || placeAgain(c, o).Machine == machine
}

// Leases returns the fencing numbers of the leases of a pod's volumes, by ID.
func Leases(status api.Fields) map[string]uint64 {
	fences := map[string]uint64{}
	for _, id := range status.Keys("status.leases") {
		fences[id] = uint64(status.Int(api.Child("status.leases", id)))
	}
	return fences
}

// FieldTicket is the field by which a parent lets a pod start at most once.
const FieldTicket = "spec.parent.ticket"

// ExitUnknown is the exit code of the containers of a pod whose ticket another start has used.
const ExitUnknown = -1

// TicketID returns the ID of the lease that is a pod's ticket.
func TicketID(podID string) string { return podID + "-ticket" }

// setting identifies the machine and the data with which a pod runs. If that changes, its containers would start again.
// The prefix tells a machine from an earlier one of its name.
func setting(h stephost.Host, reads api.Fields) string {
	return api.Str(config.Version(fmt.Sprint(h.Facts().OwnPrefix(), reads.Sub("status.volumes"), reads.Sub("status.leases"))))
}

// redeem waits for the pod's ticket, if it needs one. It returns the outputs for a pod that must not start. The voters
// forget old tickets, so a start that the log knows counts first.
func redeem(ctx context.Context, h stephost.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if !in.Fields.Has(FieldTicket) || !h.Has(stephost.Leases) {
		return nil, nil
	}
	changed := len(in.Previous) > 0 && in.Previous["status.setting"] != setting(h, in.Fields)
	if in.Done && !changed {
		return nil, nil
	}
	if changed {
		if err := stop(ctx, h, in); err != nil || allExited(in.Fields, in.Previous) {
			return in.Previous, err
		}
	} else if l, err := h.Leases().Await(ctx, TicketID(in.ID)); err != nil || !l.Taken {
		return nil, err
	}
	out := lifecycle.Outputs{"status.running": "false"}
	for _, name := range in.Fields.Keys("spec.containers") {
		out[api.Child("status.containers", name)+".exit"] = api.Int(ExitUnknown)
	}
	return out, nil
}
