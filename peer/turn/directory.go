package turn

import (
	"slices"
	"strings"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// Machine is a member of the cluster.
type Machine struct {
	ID   crdt.MachineID
	Name string
}

// Directory gives the core the names and verdicts of the authorisation log.
type Directory struct {
	*identity.Log
	Known *identity.Snapshot // the state of the log that the core goes by
	Root  crdt.ID            // the digest of all records
	names map[crdt.MachineID]string
	ids   map[string]crdt.MachineID
	List  []Machine // sorted by name
	// Managers lists the machines with the rank manager, sorted by name.
	Managers []Machine
	// Others is set when the members, their names or their ranks differ from those that the engine knows.
	Others bool
}

// NewDirectory reads an authorisation log.
func NewDirectory(l *identity.Log) *Directory {
	d := &Directory{Log: l}
	d.Refresh()
	d.Others = false
	return d
}

// Refresh rereads the log after records were added. Most records concern people and voters, and
// leave the members unchanged.
func (d *Directory) Refresh() {
	d.Known, d.Root = d.Snapshot(), d.Digest()
	members := d.Known.Members()
	list := make([]Machine, len(members))
	for i, m := range members {
		list[i] = Machine{ID: m.ID, Name: m.Name}
	}
	slices.SortFunc(list, func(a, b Machine) int { return strings.Compare(a.Name, b.Name) })
	managers := slices.DeleteFunc(slices.Clone(list), func(m Machine) bool { return !d.Known.IsManager(m.ID) })
	if d.names != nil && slices.Equal(list, d.List) && slices.Equal(managers, d.Managers) {
		return
	}
	d.Others, d.Managers = true, managers
	d.names, d.ids, d.List = map[crdt.MachineID]string{}, map[string]crdt.MachineID{}, list
	for _, m := range list {
		d.names[m.ID], d.ids[m.Name] = m.Name, m.ID
	}
}

// Lists reports whether a machine is a member.
func (d *Directory) Lists(id crdt.MachineID) bool {
	_, ok := d.names[id]
	return ok
}

// NameOf returns a machine's name, or the ID of a removed machine.
func (d *Directory) NameOf(id crdt.MachineID) string {
	if n, ok := d.names[id]; ok {
		return n
	}
	return id.String()
}

// IDOf returns the ID of the member with the given name.
func (d *Directory) IDOf(name string) (crdt.MachineID, bool) {
	id, ok := d.ids[name]
	return id, ok
}

// Untrusted reports whether a machine has the rank member, or had it when it was removed.
func (d *Directory) Untrusted(id crdt.MachineID) bool {
	return d.Known.ByMember(crdt.Place{Machine: id})
}
