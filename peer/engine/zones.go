package engine

import (
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/peer/voters"
)

// zoneFeed passes the zones of the managers on to the voters.
type zoneFeed struct {
	table  *table
	voting *voters.Voting
	// current is false after a change of a machine's object or rank.
	current bool
}

func (z *zoneFeed) update() {
	if !z.current {
		z.current = true
		voters.SetZones(z.voting, z.read())
	}
}

// read returns the zones of the managers that have one.
func (z *zoneFeed) read() map[crdt.MachineID]string {
	zones := map[crdt.MachineID]string{}
	for _, m := range z.table.turn.Trust.Managers {
		t := z.table.objects[crdt.Ref{Kind: "Machine", Name: m.Name}]
		if t == nil || t.snap() == nil || t.snap().Deleted {
			continue
		}
		if zone := selector.ZoneOf(t.snap()); zone != "" {
			zones[m.ID] = zone
		}
	}
	return zones
}
