package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// This file checks invariant 15: a member changes nothing but itself and the objects that a manager has placed on it.

// placement is an object, by its identity, and a machine on which some result has placed it.
type placement struct{ id, machine string }

func isLoot(text string) bool {
	return strings.Contains(text, loot) || strings.Contains(text, lootAddress)
}

// notePlacement records where a change places its object, unless a thief wrote it.
func notePlacement(c *checker, ch *crdt.Change) {
	for _, op := range ch.Ops {
		if r := op.Register; r != nil && r.Message != loot {
			c.placed[placement{fmt.Sprintf("%x", ch.Incarnation[:8]), api.Fields(r.Outputs).String("status.machine")}] = true
		}
	}
}

// robbed checks a peer's state after a turn that touched some objects.
//
// A peer with an old disk may not know of a demotion. It then trusts the machine as a manager, and may pass on its lies.
// That ends these checks, except for those at the end of the run.
func robbed(c *checker, m *machine, touched map[crdt.Ref]bool) {
	for thief := range c.w.ranks.stolen { // the order has no effect
		if in, known := m.core.Trust().ByID(thief.id); known && !in.Member && !c.misled {
			if !c.w.ranks.asked[thief] || hasDemotion(m, thief) {
				c.w.fail(15, "%s takes the member %s for a manager", m.name, thief.name)
			}
			c.misled = true
			c.w.sometimes("an old disk takes a thief for a manager")
		}
	}
	if len(c.w.ranks.stolen) == 0 || c.misled || c.w.ranks.stolen[m] {
		return
	}

	robbedOfAuthority(c, m)
	for _, ref := range slices.SortedFunc(maps.Keys(touched), crdt.Ref.Compare) {
		robbedOfObject(c, m, api.Key(ref))
	}
}

// hasDemotion reports whether a peer's log has the record that demotes another machine.
func hasDemotion(m, of *machine) bool {
	return slices.ContainsFunc(m.core.AuthLog().Since(0), func(raw []byte) bool {
		rec, err := identity.ParseRecord(raw)
		return err == nil && rec.Kind == identity.KindDemote && rec.IssuerID() == of.id
	})
}

// robbedOfAuthority checks the machines, voters and users that a peer knows.
func robbedOfAuthority(c *checker, m *machine) {
	trust := m.core.Trust()
	for _, o := range c.w.machines {
		in, _ := trust.ByID(o.id)
		if isLoot(in.Name + in.Reason) {
			c.w.fail(15, "a thief has renamed or removed %s, as %s sees it", o.name, m.name)
		}
		if in.Voter && in.Member && !c.w.ranks.asked[o] {
			c.w.fail(15, "the member %s is a voter, as %s sees it", o.name, m.name)
		}
		for actor, end := range trust.FormerLogs(o.id) { // the order has no effect
			if from, refused := m.core.Refused(actor); refused && from <= end.Seq {
				c.w.fail(15, "%s refuses a log that %s wrote as a manager", m.name, o.name)
			}
		}
	}

	if _, admitted := trust.ByKey(publicOf(newKey(c.w.cfg.Seed, loot))); admitted {
		c.w.fail(15, "a thief has admitted a machine, as %s sees it", m.name)
	}
	_, hasAdmin := trust.Users().ByName(adminUser)
	_, hasRemoved := trust.Users().ByName(removedUser)
	if _, hasNew := trust.Users().ByName(loot); !hasAdmin || hasRemoved || hasNew {
		c.w.fail(15, "a thief has changed the users, as %s sees it", m.name)
	}
}

// robbedOfObject checks that a thief's changes have no effect on an object, and that its results show only in its own objects.
func robbedOfObject(c *checker, m *machine, key api.Key) {
	for _, o := range m.core.Incarnations(key) {
		for _, rev := range o.Revs() {
			if rev.Message == loot {
				c.w.fail(15, "a thief has changed %s, as %s sees it", key, m.name)
			}
		}
		if isLoot(fmt.Sprint(o.Values())) {
			c.w.fail(15, "the spec of %s has a thief's value, as %s sees it: %v", key, m.name, o.Values())
		}
	}

	seen, ok := m.core.See(key)
	if !ok {
		return
	}
	o, host := seen.Object, seen.Kind.MachineOf(seen.Object)
	for _, name := range sortedIDs(o.Results) {
		r := o.Results[name]
		if !isLoot(r.Message + fmt.Sprint(r.Outputs)) {
			continue
		}
		step, _ := seen.Kind.Graph.Step(name)
		by := machineNamed(c, r.Executor)

		switch isOwn := by.name == host || c.placed[placement{o.ID, by.name}]; {
		case !c.w.ranks.stolen[by] || !isOwn || step.Where != lifecycle.OnMachine:
			c.w.fail(15, "step %s of %s has a thief's result, as %s sees it: %+v", name, key, m.name, r)
		case strings.Contains(fmt.Sprint(r.Outputs), lootAddress) || r.Outputs.Has("status.unknown"):
			c.w.fail(15, "step %s of %s has outputs that no member may write, as %s sees it: %v", name, key, m.name, r.Outputs)
		case by.name != host && isLoot(fmt.Sprint(r.Outputs)):
			c.w.fail(15, "%s has left %s, and keeps its false outputs, as %s sees it: %v", key, by.name, m.name, r.Outputs)
		}
		c.w.sometimes("a thief's lie about its own object counts")
	}
}

// machineNamed returns a machine by the name in a result, which is the ID of a removed one.
func machineNamed(c *checker, name string) *machine {
	return c.w.machines[slices.IndexFunc(c.w.machines, func(m *machine) bool { return m.name == name || m.id.String() == name })]
}

// robbedOfAction checks that no other machine acts on a thief's values.
func robbedOfAction(c *checker, m *machine, a turn.Action) {
	if len(c.w.ranks.stolen) > 0 && !c.misled && !c.w.ranks.stolen[m] && isLoot(fmt.Sprint(a.Inputs.Fields, a.Inputs.Previous)) {
		c.w.fail(15, "%s runs step %s of %s with a thief's values: %v", m.name, a.Step.Name, a.Inputs.Key, a.Inputs)
	}
}

// robbedOfLease checks that no voter follows a thief's proposal, unless the object has just been placed on the thief's machine.
func robbedOfLease(c *checker, m *machine, msg wire.Message) {
	a, answers := msg.(wire.Answered)
	if !answers || a.Reply.Ballot.Nonce != thiefNonce || !a.Reply.OK {
		return
	}
	if _, id, _ := strings.Cut(a.Key, "/"); !c.placed[placement{id, c.w.byID[a.Reply.Ballot.Machine].name}] {
		c.w.fail(15, "%s grants a thief the register %s", m.name, a.Key)
	}
}
