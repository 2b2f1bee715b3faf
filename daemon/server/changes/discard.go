package changes

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/peer"
)

// MayDiscard applies the rule for destruction to a person's request to discard data of a volume.
func (w Writer) MayDiscard(ctx context.Context, req *apiv1.DiscardDataRequest) error {
	key, name := rpc.KeyOf(req.GetKey()), req.GetMachine()+"/"+req.GetName()
	consent := destruction.Consent{Confirmed: req.GetConfirmed(), Now: req.GetNow()}
	if fault := consent.MayErase(auth.CallerOf(ctx), key); fault != nil {
		return rpc.Error(fault)
	}

	all, err := w.Volumes(ctx, &apiv1.VolumesRequest{CountIn: []string{key.Namespace}})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all.GetData(), func(d *apiv1.VolumeData) bool {
		return rpc.KeyOf(d.GetKey()) == key && d.GetMachine() == req.GetMachine() && d.GetName() == req.GetName()
	})
	if i < 0 {
		const format = "no reachable machine has the data %q of %s; `peer volume ls` lists it, as in m2/1"
		return rpc.Error(api.Errorf(api.NotFound, format, name, key))
	}

	return w.Read(ctx, func(c *peer.Core) *api.Error { return consent.MayDiscard(c, all.GetData()[i]) })
}
