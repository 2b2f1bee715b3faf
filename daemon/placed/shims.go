package placed

import (
	"cmp"
	"context"
	"hash/crc32"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
)

// ShimGroup implements [oci.Config.ShimGroup].
func (p *Pods) ShimGroup(ctx context.Context, podID string, check host.Healthcheck) (group uint32, shares bool) {
	key, fields, ok := p.ByID(ctx, podID)
	if !ok || needsOwnShim(fields, check) {
		return 0, false
	}
	return shimGroup(key, fields), true
}

// shimGroup numbers the pods of a workload consecutively. A workload always fills its first slots, so its pods stay apart
// through rollouts and changes of scale.
func shimGroup(key api.Key, f api.Fields) uint32 {
	workload := cmp.Or(f.String("spec.parent.object"), key.String())
	return crc32.ChecksumIEEE([]byte(workload)) + uint32(f.Int("spec.parent.slot"))
}

// needsOwnShim reports whether a pod must not end with its neighbours or wait for them, or could hold them up.
func needsOwnShim(f api.Fields, check host.Healthcheck) bool {
	leased := f.String("spec.onLoss") == pod.LossFailover || len(pod.Leases(f)) > 0
	if leased || f.String("spec.restart") == host.RestartNever || f.Duration(pod.FieldSleep) > 0 {
		return true
	}

	// The shim of containerd 1.6 starts one command at a time, so a slow neighbour could make such a probe fail.
	runsCommand := func(p pod.Probe) bool { return len(p.With(check).Exec) > 0 }
	return slices.ContainsFunc(f.Keys("spec.containers"), func(container string) bool {
		return mountsStorage(f, container) || startsSlowly(f, container) || slices.ContainsFunc(pod.Probes(f, container), runsCommand)
	})
}

// leastSharingCPU is the lowest processor limit of a container in a shared shim, in thousandths of a core.
const leastSharingCPU = 100

// startsSlowly reports whether a container would occupy its shim for seconds. runc creates it within its processor limit.
func startsSlowly(f api.Fields, container string) bool {
	limit := f.CPU(api.Child("spec.containers", container) + ".resources.cpu")
	return limit > 0 && limit < leastSharingCPU
}

// mountsStorage reports whether a container mounts a volume, a share or a path of the machine. A shim answers no calls while it
// creates a container, and that blocks if the storage hangs, or the pod is frozen for a copy.
func mountsStorage(f api.Fields, container string) bool {
	mounts := api.Child("spec.containers", container) + ".mounts"
	return slices.ContainsFunc(f.Keys(mounts), func(name string) bool {
		at := api.Child(mounts, name)
		inMemory := f.Has(at+".config") || f.Has(at+".secret") || f.Has(at+".tmpfs")
		return f.Has(at+".volume") || !inMemory
	})
}
