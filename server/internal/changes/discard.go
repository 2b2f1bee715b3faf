package changes

import (
	"context"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/spec/fork"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/peer"
	"starling.dev/starling/volumes/record"
)

// MayDiscard applies the rule for destruction to a person's request to discard data of a volume.
func (w Writer) MayDiscard(ctx context.Context, req *apiv1.DiscardDataRequest) error {
	key, name := wire.KeyOf(req.GetKey()), req.GetMachine()+"/"+req.GetName()
	consent := Consent{Confirmed: req.GetConfirmed(), Now: req.GetNow()}
	if fault := consent.mayErase(access.CallerOf(ctx), key); fault != nil {
		return wire.Error(fault)
	}

	all, err := w.Volumes(ctx, &apiv1.VolumesRequest{})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all.GetData(), func(d *apiv1.VolumeData) bool {
		return wire.KeyOf(d.GetKey()) == key && d.GetMachine() == req.GetMachine() && d.GetName() == req.GetName()
	})
	if i < 0 {
		const format = "no reachable machine has the data %q of %s; `peer volume ls` lists it, as in m2/1"
		return wire.Error(api.Errorf(api.NotFound, format, name, key))
	}
	data := all.GetData()[i]

	return w.Read(ctx, func(c *peer.Core) *api.Error {
		machine, known := c.Cluster(nil).Object(api.Key{Kind: "Machine", Name: req.GetMachine()})
		switch {
		case !record.Role(data.GetRole()).IsUnused():
			return api.Errorf(api.Invalid, "%s of %s is neither a snapshot nor data that was set aside; see `peer volume ls`", name, key)
		case fork.Is(c.Cluster(nil), key.Namespace):
			return nil
		case known && features.Lacks(machine.Status(), features.Retention) && !consent.Now:
			return api.Errorf(api.Invalid, "the peer of %s would erase that data at once; run `peer upgrade` first", req.GetMachine())
		}

		what := fmt.Sprintf("%s of %s (%s, %s)", name, key, data.GetRole(), api.FormatBytesRounded(data.GetUsed()))
		return consent.require([]string{consent.describe(what, fmt.Sprintf("peer volume recover %s %s", key, name))})
	})
}
