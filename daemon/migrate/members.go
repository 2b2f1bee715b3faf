package migrate

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// member is a machine that was admitted to the old cluster.
type member struct {
	id   crdt.MachineID
	name string
	// admission is the record that admitted it. Only the founder's has no parents.
	admission identity.Record
	removed   bool
	removal   identity.Remove
}

// members holds the machines of the old cluster, in the order of their admission.
type members []*member

// readMembers reads the records of an authorisation log, parents first. The old peer has checked their signatures.
func readMembers(records []crdt.LocalWrite) members {
	var all members
	for _, raw := range records {
		rec, err := identity.ParseRecord(raw.Value)
		if err != nil {
			continue // a record about voters, which has another form now
		}

		switch body := rec.Body.(type) {
		case identity.Admit:
			all.admit(rec, body)
		case identity.Remove:
			all.remove(body)
		case identity.Replace:
			all.remove(body.Remove)
			all.admit(rec, body.Admit)
		}
	}

	// Machines may have received the records in different orders.
	slices.SortFunc(all, func(a, b *member) int {
		return cmp.Or(
			cmp.Compare(min(len(a.admission.Parents), 1), min(len(b.admission.Parents), 1)),
			cmp.Compare(a.admission.Stamp, b.admission.Stamp),
			a.id.Compare(b.id),
		)
	})
	return all
}

func (all *members) admit(rec identity.Record, a identity.Admit) {
	if id := identity.IDOf(a.PublicKey); all.byID(id) == nil {
		*all = append(*all, &member{id: id, name: a.Name, admission: rec})
	}
}

func (all members) remove(r identity.Remove) {
	if m := all.byID(r.Machine); m != nil && !m.removal.Distrust {
		m.removed, m.removal = true, r
	}
}

func (all members) byID(id crdt.MachineID) *member {
	if i := slices.IndexFunc(all, func(m *member) bool { return m.id == id }); i >= 0 {
		return all[i]
	}
	return nil
}

// current returns the machines that were not removed.
func (all members) current() members {
	return slices.DeleteFunc(slices.Clone(all), func(m *member) bool { return m.removed })
}

// has reports whether a current member has the name.
func (all members) has(name string) bool {
	return slices.ContainsFunc(all, func(m *member) bool { return m.name == name && !m.removed })
}

// lead returns the machine that migrates the objects, or nil if all were removed.
func (all members) lead() *member {
	if current := all.current(); len(current) > 0 {
		return current[0]
	}
	return nil
}

// permits refuses the changes that a machine wrote beyond the cut of its removal. People's changes stay, unless the
// machine was distrusted.
func (all members) permits(c crdt.Change) error {
	m := all.byID(c.At.Machine)
	if m == nil {
		return errors.New("its machine was never admitted")
	}
	if !m.removed || (!m.removal.Distrust && strings.HasPrefix(c.Author, "user:")) {
		return nil
	}
	if end := m.removal.Cut[c.At.Actor]; c.At.Seq < end.Seq || c.At.Head == end {
		return nil
	}
	return errors.New("its machine was removed")
}
