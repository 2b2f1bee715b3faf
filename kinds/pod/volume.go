package pod

import (
	"context"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/host"
)

// VolumesKept is how long the volumes of a deleted pod are kept on its machine.
const VolumesKept = 24 * time.Hour

// Keeper is the part of the core's view that knows where volumes are.
type Keeper interface {
	// VolumesOf returns the machine that has the data of a pod's volumes, and the names of the
	// volumes. They belong to the pod itself or to an earlier pod with the same [VolumeOwner]. The
	// machine is "" if there are no volumes. dropped is that pod's status.dropped.
	VolumesOf(pod api.Key) (machine string, volumes []string, dropped map[string]string)
}

// VolumeOwner returns the owner of a pod's volumes. It outlives the pod: a pod that is deleted and
// created again has the same owner, even if its deployment was created again as well.
func VolumeOwner(pod api.Key, f api.Fields) string {
	id := f.String("spec.parent.id")
	if id == "" {
		return pod.String()
	}
	return f.String("spec.parent.object") + "/" + strings.Replace(pod.Name, "-"+id[:min(len(id), 6)]+"-", "-", 1)
}

// volume creates the directories of the pod's volumes on its machine.
func volume() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopVolume,
		Steps: []lifecycle.Step{{
			Name:     "storage",
			Requires: []string{"admit"},
			Where:    lifecycle.OnMachine,
			Reads:    []string{"status.machine", "spec.volumes", "spec.parent.object", "spec.parent.id"},
			Outputs:  []string{"status.volumes"},
			Timeout:  time.Minute,
			Do:       host.Do(mount),
			Undo:     host.Undo(unmount),
			Expect:   mounted,
		}},
	}
}

func mount(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out := lifecycle.Outputs{}
	owner := VolumeOwner(in.Key, in.Fields)
	for _, name := range in.Fields.Keys("spec.volumes") {
		path, err := h.Volumes().Ensure(ctx, host.VolumeDir{PodID: in.ID, Owner: owner, Name: name})
		if err != nil {
			return nil, fmt.Errorf("create volume %s on %s: %w", name, in.Machine, err)
		}
		out["status.volumes."+name] = api.Str(path)
	}
	return out, nil
}

// mounted returns the expected outputs of mount. The path of a new volume is not known in advance.
func mounted(in lifecycle.Inputs) lifecycle.Outputs {
	out := lifecycle.Outputs{}
	for _, name := range in.Fields.Keys("spec.volumes") {
		at := api.Child("status.volumes", name)
		out[at] = in.Previous[at]
	}
	return out
}

func unmount(ctx context.Context, h host.Host, in lifecycle.Inputs) error {
	return h.Volumes().Release(ctx, in.ID)
}
