package diagnose

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Inspector examines the cluster from one machine.
type Inspector struct {
	Read  sources.Read
	Board *observe.Board
	// Unsaved returns why the disk is down or the last commit failed, or nil.
	Unsaved func() error
	// Untrusted reports whether a machine has the rank member.
	Untrusted func(machine string) bool
	// Present reports whether this machine takes part in the membership. It may be nil.
	Present func() bool
	// Value returns the value of a secret's reference, if this machine has it.
	Value func(key api.Key, ref string) (string, bool)

	Knocker Knocker
	Tunnels TunnelChecker
	Zones   ZoneAdvisor
}

// Explainer returns an explainer that has the machines' findings, and some more.
func (n Inspector) Explainer(ctx context.Context, c *peer.Core, more ...finding.Finding) *explain.Explainer {
	return explain.New(c, n.inputFor(auth.CallerOf(ctx), c, more...))
}

// inputFor returns the data that an explanation for a caller needs beside the core.
func (n Inspector) inputFor(caller auth.Caller, c *peer.Core, more ...finding.Finding) explain.Input {
	var broken []finding.Finding
	for _, m := range c.Members() {
		if m.Alive {
			n.Board.Returned(m.Name, m.Since)
		} else {
			broken = append(broken, n.Board.BrokenPath(c.Self().Name, m.Name, m.Since)...)
		}
	}

	observed := slices.Concat(n.Board.Credible(n.Board.All(c.Self().Name), machineOf(c)), more, broken)
	return explain.Input{
		Now: time.Now(), Observed: withoutExplainedDeaths(observed), Unsaved: n.Unsaved(),
		Hidden: func(key api.Key) bool { return !caller.Has(auth.NeedFor(auth.Read, key)) },
	}
}

// machineOf returns a function that finds the machine on which an object is placed, or "".
func machineOf(c *peer.Core) func(api.Key) string {
	return func(key api.Key) string {
		o, ok := c.Cluster(nil).Object(key)
		if !ok {
			return ""
		}
		return sources.PlacedOn(o)
	}
}
