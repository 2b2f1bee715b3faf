package pod

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// storageReads are the fields that the step storage reads.
type storageReads struct {
	Machine string `path:"status.machine"`
	forStorage
	completion
}

// storageOutputs are the outputs of the step storage. The step container runs again when they change.
type storageOutputs struct {
	// Volumes has the version of each volume's data, by name.
	Volumes map[string]string `path:"status.volumes"`
	// Leases has the fencing number of each volume that has a lease, by the volume's ID.
	Leases map[string]int64 `path:"status.leases"`
}

// storage waits until the pod's machine holds its volumes.
func storage() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopVolume,
		Steps: []lifecycle.Step{{
			Name:      "storage",
			Requires:  []string{"admit"},
			AfterUndo: true,
			Where:     lifecycle.OnMachine,
			Reads:     codec.Paths[storageReads](),
			Outputs:   codec.Paths[storageOutputs](),
			Timeout:   time.Minute,
			Decide:    awaitVolumes,
			Expect: func(in lifecycle.Inputs) lifecycle.Outputs {
				return versions(codec.Decode[storageReads](in.Fields), in.Previous)
			},
		}, imageVolumes()},
	}
}

// LongestStopWait bounds the time for which the stop of a pod waits for other pods, whatever their graces are.
const LongestStopWait = maintenance.LongestStopWait

func awaitVolumes(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[storageReads](in.Fields)
	stopping, message := volumeWait(in.Key, r)
	if message == "" {
		return versions(r, in.Previous), nil
	}

	wait := &lifecycle.Pending{Message: message}
	if o, ok := peek(v, stopping); ok { // the wait counts as progress for as long as that pod may take to stop
		wait.Patience = maintenance.StopTime(v.Cluster(), o)
	}
	return in.Previous, wait
}

// volumeWait says why a pod can't use its volumes yet, and which pod may have to stop first. The message is "" if it can.
func volumeWait(pod api.Key, r storageReads) (stopping api.Key, message string) {
	for _, name := range slices.Sorted(maps.Keys(r.Volumes)) {
		state, key := r.Volumes[name], volume.Key(pod.Namespace, name)
		switch {
		case state.HeldBy.Value != r.Machine: // the volume moves after the pod's own stop on the old machine
			return pod, fmt.Sprintf("%s is not on %s yet", key, r.Machine)
		case state.Predecessor != "":
			old := api.Key{Kind: pod.Kind, Namespace: pod.Namespace, Name: state.Predecessor}
			return old, fmt.Sprintf("%s still uses %s, and has to stop first", old, key)
		}
	}
	return api.Key{}, ""
}

// versions returns the versions and leases of the pod's volumes.
func versions(r storageReads, previous lifecycle.Outputs) lifecycle.Outputs {
	if r.FinishedWithVolumes { // other outputs would run the containers again
		return previous
	}

	out := storageOutputs{Leases: r.Leases}
	for name, state := range r.Volumes { // the order has no effect
		put(&out.Volumes, name, state.Version.Value)
	}
	return codec.Encode(out)
}
