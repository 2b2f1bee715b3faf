package nft

import (
	"fmt"
	"slices"

	"github.com/google/nftables"
)

// Patch changes a part of the table from one content to another, in one transaction. It writes only the differences: elements, sets,
// and the rules of those chains whose comments differ. Both must have the same chains, and no maps. The text of the last
// [Mirror.Set] must not depend on that part.
func (m *Mirror) Patch(from, to Content) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	conn, err := m.open()
	if err != nil {
		return err
	}

	had, wanted := from.comments(), to.comments()
	rewritten := map[string]bool{}
	for _, chain := range to.Chains {
		if !slices.Equal(had[chain.Name], wanted[chain.Name]) {
			rewritten[chain.Name] = true
			conn.FlushChain(chain)
		}
	}

	changed, err := patchSets(conn, from.Sets, to.Sets)
	if err != nil || (!changed && len(rewritten) == 0) {
		return err
	}
	for _, r := range to.Rules {
		if rewritten[r.Chain] {
			r.add(conn, m.ours())
		}
	}

	if err := conn.Flush(); err != nil {
		return fmt.Errorf("change nftables table %s: %w", m.table.Name, err)
	}
	m.writes++
	return nil
}

// patchSets adds the differences between two lists of sets to a transaction, and reports whether there are any.
func patchSets(conn *nftables.Conn, from, to []Set) (changed bool, err error) {
	unwanted := map[string]Set{}
	for _, s := range from {
		unwanted[s.Name] = s
	}

	for _, s := range to {
		old, exists := unwanted[s.Name]
		delete(unwanted, s.Name)

		add, drop := without(s.Elements, old.Elements), without(old.Elements, s.Elements)
		if exists {
			err = ChangeElements(conn, s.Set, add, drop)
		} else {
			err = AddSet(conn, s.Set, add)
		}
		if err != nil {
			return false, err
		}
		changed = changed || !exists || len(add)+len(drop) > 0
	}

	for _, s := range unwanted {
		conn.DelSet(s.Set)
	}
	return changed || len(unwanted) > 0, nil
}

// without returns the elements of a list whose keys another lacks.
func without(list, other []nftables.SetElement) (rest []nftables.SetElement) {
	keys := make(map[string]struct{}, len(other))
	for _, e := range other {
		keys[string(e.Key)] = struct{}{}
	}

	for _, e := range list {
		if _, has := keys[string(e.Key)]; !has {
			rest = append(rest, e)
		}
	}
	return rest
}
