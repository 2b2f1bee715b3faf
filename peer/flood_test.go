package peer

import (
	"testing"
	"time"

	"starling.dev/starling/identity"
	"starling.dev/starling/peer/wire"
)

// The authorisation log never shrinks, and each login downloads it.
func TestAMemberCannotFloodTheAuthorisationLog(t *testing.T) {
	c := newCluster(t, 4)
	c.run(30 * time.Second)
	for _, i := range []int{3, 4} {
		if err := c.demote(i); err != nil {
			t.Fatal(err)
		}
		c.run(10 * time.Second)
	}
	thief, log := c.cores[3].core, c.cores[0].core.AuthLog()
	before, heads := log.Len(), log.Heads()

	for i := range 500 {
		rec, err := identity.SignRecord(log.Cluster(), thief.cfg.Key, heads, uint64(i), identity.Rename{Machine: thief.Self().ID, Name: "x"})
		if err != nil {
			t.Fatal(err)
		}
		c.cores[i%3].core.receive(thief.Self().ID, wire.AuthRecords{Records: [][]byte{rec.Bytes()}})
	}
	c.run(time.Minute)

	if grown := c.cores[0].core.AuthLog().Len() - before; grown != 2*16 {
		t.Errorf("the log has grown by %d records, want 16 for each of the two managers", grown)
	}
	c.same("after the flood")

	c.remove(4, 4)
	c.run(10 * time.Second)
	if m, _ := c.cores[0].core.Trust().ByID(thief.Self().ID); !m.Removed {
		t.Error("the member can no longer leave")
	}
}
