package destruction

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
)

// MayDiscard fails unless the consent covers some data of a volume, and no volume depends on that.
func (c Consent) MayDiscard(core *peer.Core, data *apiv1.VolumeData) *api.Error {
	key, name := rpc.KeyOf(data.GetKey()), data.GetMachine()+"/"+data.GetName()
	machine, known := core.Cluster(nil).Object(api.Key{Kind: "Machine", Name: data.GetMachine()})
	switch {
	case !record.Role(data.GetRole()).IsUnused():
		return api.Errorf(api.Invalid, "%s of %s is neither a snapshot nor data that was set aside; see `peer volume ls`", name, key)
	case fork.Is(core.Cluster(nil), key.Namespace):
		return nil
	case known && level.Lacks(machine.Status(), level.Retention) && !c.Now:
		return api.Errorf(api.Invalid, "the peer of %s would erase that data at once; run `peer upgrade` first", data.GetMachine())
	}

	what := fmt.Sprintf("%s of %s (%s, %s)", name, key, data.GetRole(), api.FormatBytesRounded(data.GetUsed()))
	return c.Require([]string{c.describe(what, fmt.Sprintf("peer volume recover %s %s", key, name))})
}
