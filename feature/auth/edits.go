package auth

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// MayEdit returns an error unless a caller may change the objects that edits name.
func (c Caller) MayEdit(edits []peer.Edit) *api.Error {
	for _, e := range edits {
		if fault := c.May(NeedFor(Change, e.Key)); fault != nil {
			return fault
		}
		if fault := c.mayRevoke(e); fault != nil {
			return fault
		}
	}
	return nil
}

// mayRevoke returns an error if an edit removes passwords of backups, and the caller is no admin there. An apply ignores that field.
func (c Caller) mayRevoke(e peer.Edit) *api.Error {
	if !volume.Is(e.Key) || e.Kind == peer.EditApply || !e.Fields.Has(volume.FieldRevoked) {
		return nil
	}
	return c.May(Need{Right: Grant, Namespace: e.Key.Namespace, Because: "only an admin decides which passwords open backups"})
}

// Privileges checks the rights that depend on the cluster's state. Use it only in the core's turns. The zero value is ready.
type Privileges struct {
	weakened admit.Weakened
}

// MayWeaken returns an error if edits equal root on a machine, link to another namespace or concern a fork, and the caller lacks
// that right.
func (p *Privileges) MayWeaken(caller Caller, core *peer.Core, edits []peer.Edit) *api.Error {
	need := Need{Right: Privileged}
	if caller.Has(need) {
		return nil
	}
	if fault := caller.mayUseForks(core, edits); fault != nil {
		return fault
	}
	if need.Because = admit.Privilege(core, &p.weakened, edits); need.Because == "" {
		return caller.mayLink(core.Cluster(nil), edits)
	}
	return caller.May(need)
}

// MayWrite applies both checks of a write to edits, for a call that plans them or prepares for them.
func (p *Privileges) MayWrite(caller Caller, core *peer.Core, edits []peer.Edit) *api.Error {
	if fault := caller.MayEdit(edits); fault != nil {
		return fault
	}
	return p.MayWeaken(caller, core, edits)
}

// MayReach is like MayWeaken, for access to a pod's processes or to an object's data.
func (p *Privileges) MayReach(caller Caller, core *peer.Core, key api.Key) *api.Error {
	return p.MayWeaken(caller, core, []peer.Edit{{Kind: peer.EditPatch, Key: key}})
}
