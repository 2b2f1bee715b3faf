package peer

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/peer/order"
)

// OrderOf returns the order of a project's whole change sets.
func OrderOf(c *Core, project string) order.Log { return order.Of(c.replica.State(), project) }

// checkOrder refuses a whole change set that would build on concurrent ones. They have to be settled first.
func checkOrder(c *Core, req Write) *api.Error {
	if req.Whole == nil || OrderOf(c, req.Whole.Project).Accepts(*req.Whole) {
		return nil
	}
	return api.Errorf(api.Overtaken, "another change of the project %s has just arrived; nothing was changed. Try again", req.Whole.Project)
}

// recordOrder adds the entry of a whole change set, if that has an effect. It comes last, so a machine that has it has the whole set.
func recordOrder(c *Core, req Write, set [16]byte, hasChanges bool) {
	if req.Whole == nil {
		return
	}
	log := OrderOf(c, req.Whole.Project)
	if !hasChanges && req.Whole.Settles == nil && !log.EndsMixed(*req.Whole, req.Author) {
		return
	}

	ch := log.Append(*req.Whole, req.Author, entryNames(c, req.Whole.Project, req.Edits))
	ch.Set = set
	c.engine.Record(ch)
}

// entryNames returns the names of a change set's entry. An object of Compose files stands for all of them.
func entryNames(c *Core, project string, edits []Edit) []string {
	inventory := config.Key(project, config.Inventory)
	var lines []string
	if o, exists := c.engine.Live(crdt.Ref(inventory)); exists {
		lines = strings.Fields(api.Fields(o.Values()).String(config.InventoryObjects))
	}

	var keys, always []api.Key
	for _, e := range edits {
		keys = append(keys, e.Key)
		if always == nil && (e.Key == inventory || slices.Contains(lines, e.Key.Kind+"/"+e.Key.Name)) {
			always = []api.Key{inventory}
		}
	}
	return order.Names(keys, always...)
}
