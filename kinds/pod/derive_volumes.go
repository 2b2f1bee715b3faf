package pod

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// deriveVolumes returns those derived fields of a pod that follow from its volumes. It must have one.
func deriveVolumes(o *lifecycle.Object, needs []lifecycle.Need, c lifecycle.Cluster) (d derived) {
	if Finished(o, c) {
		d.FinishedWithVolumes, d.Home.Machine = true, codec.Some(rawField(o, "status.machine"))
		return d
	}

	var volumes []volume.State
	for _, need := range needs {
		s, missing := findVolume(need, c)
		if missing != "" {
			d.Home.Missing = missing
			return d
		}
		volumes = append(volumes, s)

		if !d.Restore.Pending() {
			d.Restore = haltFor(s)
		}
		put(&d.Volumes, need.Key.Name, deriveVolume(o, need.Key, s, c))
		if leased(c, s) {
			put(&d.Leases, s.ID, s.Claim.Fence)
		}
	}
	d.Home.Machine = codec.Some(codec.Raw(api.Str(commonHome(volumes))))
	return d
}

// findVolume returns the state of a volume that a pod needs, or else [volumesHome.Missing].
func findVolume(need lifecycle.Need, c lifecycle.Cluster) (s volume.State, missing string) {
	o, ok := c.Object(need.Key)
	if !ok || o.Deleted {
		return s, fmt.Sprintf("it uses %s, which does not exist", need.Key)
	}
	if owner := o.Fields[volume.FieldOwner]; need.Fields != nil && owner != need.Fields[volume.FieldOwner] {
		return s, fmt.Sprintf("it declares %s, which belongs to %s", need.Key, cmp.Or(text(owner), "nobody"))
	}
	return volume.In(c, o), ""
}

// haltFor returns the conversion or the overtaken restore of a volume that its pods have to stop for, or zero.
func haltFor(s volume.State) workload.Restore {
	flat := api.Fields{}
	volume.DeriveHalt(s, flat)
	return codec.Decode[workload.Restore](flat)
}

func deriveVolume(o *lifecycle.Object, key api.Key, s volume.State, c lifecycle.Cluster) volumeState {
	d := volumeState{Version: codec.Some(versionOf(c, s))}
	if s.Held() {
		d.HeldBy = codec.Some(s.Claim.Machine)
	}
	if old := predecessor(c, o, key, s.Claim.Machine); old != nil {
		d.Predecessor = old.Key.Name
	}
	return d
}

// commonHome returns the machine that all volumes are bound for. If they differ, it returns the first that a person has chosen, since
// the pod has to leave the old one for that, or else "".
func commonHome(volumes []volume.State) string {
	home := volumes[0].Destination()
	if !slices.ContainsFunc(volumes, func(s volume.State) bool { return s.Destination() != home }) {
		return home
	}

	for _, s := range volumes {
		if s.Request.From != "" && s.Claim.Machine != "" {
			return s.Destination()
		}
	}
	return ""
}

// versionOf returns the version of a volume's data. In a plan, that includes the generation that a change of sync begins.
func versionOf(v lifecycle.Cluster, s volume.State) string {
	if v.Edited(s.Key) && s.Sync != s.Claim.Sync {
		s.Claim.Generation++
	}
	return s.Version()
}

// leased reports whether a volume's pods need its lease. In a plan, the claim has yet to follow the spec.
func leased(v lifecycle.Cluster, s volume.State) bool {
	if v.Edited(s.Key) {
		return s.Fields.String("spec.onLoss") == LossFailover
	}
	return s.Claim.Leased
}
