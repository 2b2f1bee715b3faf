package deploy

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
)

// When sync is turned on or off for a volume, its pods restart. They stay converged until its machine is ready for that.

func volumeOf(s *apiv1.ObjectState) volume.State {
	o := s.GetObject()
	return volume.Read(client.KeyOf(o.GetKey()), o.GetId(), o.GetFields(), o.GetStatus())
}

// converts reports whether an edit turns sync on or off for an existing volume.
func (s Session) converts(ctx context.Context, e *apiv1.Edit) bool {
	if !volume.Is(client.KeyOf(e.GetKey())) {
		return false
	}
	now, _ := s.state(ctx, e.GetKey()) // applying the edit reports the error
	return now != nil && volumeOf(now).Claim.Sync != api.Fields(e.GetFields()).Bool("spec.sync")
}

func mounts(o *apiv1.Object, key api.Key) bool {
	for _, need := range pod.Volumes(client.KeyOf(o.GetKey()), o.GetFields()) {
		if need.Key == key {
			return true
		}
	}
	return false
}
