package peer

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

// Demote gives this machine the rank member, permanently.
type Demote struct {
	Request uint64
	// Audit, if set, is an encoded record for the audit trail, by Author. It is written only if the demotion succeeds.
	Author, Audit string `json:",omitempty"`
}

func (Demote) Event() {}

// demote signs the demotion with the exact ends of this machine's logs, so that all it has acknowledged stays valid.
func demote(c *Core, req Demote) error {
	c.replica.Flush()
	holder, _ := c.replica.Holder(c.replica.OwnSeq())
	isHeld := c.replica.OwnSeq() == 0 || c.turn.Trust.Known.IsManager(holder)

	switch name := c.turn.Self.Name; {
	case c.cfg.Key == nil:
		return api.Errorf(api.Internal, "%s has no key to sign its demotion", name)
	case !c.replica.SyncedWithMost(): // its disk may lack entries that it wrote
		return api.Errorf(api.MachineUnreachable, "%s has not caught up with most machines since its start; try again later", name)
	case !isHeld && len(c.turn.Trust.Managers) > 1 && !c.turn.Trust.Untrusted(c.turn.Self.ID):
		return api.Errorf(api.Conflict, "no other manager has confirmed the latest entries of %s; see `peer machine ls`, and try again", name)
	}

	clock := identity.ClockAt(c.turn.Now)
	if req.Audit != "" { // a member can't write, so the record is the last entry before the cut, in the same commit
		if err := identity.CheckDemotion(c.turn.Trust.Log, c.cfg.Key, clock, c.replica.Demotion()); err != nil {
			return err
		}
		record := Write{Author: req.Author, Audit: req.Audit}
		recordAudit(c, record, c.writes.newSet(record))
	}

	_, err := c.turn.Trust.Demote(c.cfg.Key, clock, c.replica.Demotion())
	c.relearn()
	return err
}

// RefuseOnMember returns an error that names a manager if this machine has the rank member. what is the refused action, such as
// "change the cluster".
func RefuseOnMember(c *Core, what string) *api.Error {
	t := c.turn
	if !t.Trust.Untrusted(t.Self.ID) {
		return nil
	}

	remedy := "run the command on a manager. None can be reached from here"
	if name, alive := AnyManager(c); alive {
		remedy = fmt.Sprintf("run the command on %s, or use `peer login`", name)
	}
	return api.Errorf(api.Unauthorized, "%s is a member, and only managers can %s; %s", t.Self.Name, what, remedy)
}

// AnyManager returns the name of the first manager that is alive, or else of the last one.
func AnyManager(c *Core) (name string, alive bool) {
	for _, m := range c.turn.Trust.Managers {
		name = m.Name
		if c.turn.Members.Alive(m.ID) {
			return name, true
		}
	}
	return name, false
}
