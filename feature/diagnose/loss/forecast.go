package loss

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Fate is the outcome for one object.
type Fate string

// The fates.
const (
	Back      Fate = "back"       // it continues on another machine
	Waits     Fate = "waits"      // for its machine, or for a person
	Nowhere   Fate = "nowhere"    // no remaining machine fits it
	Contested Fate = "contested"  // it fits, unless other pods take the room first
	Stops     Fate = "stops"      // although its machine remains
	Ends      Fate = "ends"       // it belongs to its machine, and is not meant to move
	Moves     Fate = "moves"      // with its volumes, although its machine remains
	Pauses    Fate = "pauses"     // for some seconds, and continues on its machine
	OnlyThere Fate = "only there" // no other machine has it, and nothing that moves needs it
)

// Fails reports whether the fate means that something does not come back, or may not.
func (f Fate) Fails() bool {
	return f != Back && f != Ends && f != Moves && f != Pauses && f != OnlyThere
}

// Statement is the prediction for one thing.
type Statement struct {
	// Object is zero for an image, an address or a link, which Subject then names.
	Object  api.Key
	Subject string
	// Parent is the workload of a pod, if it has one.
	Parent string
	Fate   Fate
	// After is about when it is back, without the time for images and for the program's start.
	After time.Duration
	// Heir is the machine whose copy a volume continues from, by itself or on request. CopyTime is when that was current, if known.
	// A copy in sync has none.
	Heir     string
	CopyTime time.Time
	// Why is a clause with the reason or the details; optional.
	Why string
}

// Forecast is the prediction for the loss of some machines.
type Forecast struct {
	Lost []string
	// Voters is the number of voters that remain, of AllVoters.
	Voters, AllVoters int
	Statements        []Statement
}

// Majority reports whether a majority of the voters remains.
func (f Forecast) Majority() bool { return f.Voters > f.AllVoters/2 }

// Survives reports whether a majority remains, and everything comes back.
func (f Forecast) Survives() bool {
	return f.Majority() && !slices.ContainsFunc(f.Statements, func(s Statement) bool { return s.Fate.Fails() })
}

// Facts holds what only the machines know. The zero value assumes that copies are recent, and that images and secrets are everywhere.
type Facts struct {
	// Copies has the times of each volume's copies, by machine.
	Copies map[api.Key]map[string]time.Time
	// Empty has the machines whose copy is from before the volume had any files. It is not offered for a recovery.
	Empty map[api.Key][]string
	// Images has the machines that hold an image, by its digest and by its name.
	Images map[string][]string
	// Secrets has the machines that hold all values of a secret.
	Secrets map[api.Key][]string
	// Carried lists the links that pass through a third machine.
	Carried []Link
}

// Predict returns the forecast for the loss of some machines. It must be called in the core.
func Predict(c *peer.Core, lost []string, facts Facts) Forecast {
	f := Forecast{Lost: lost, AllVoters: len(c.Voters().Seats)}
	var remaining []string
	for _, m := range c.Members() {
		if !m.Alive || slices.Contains(lost, m.Name) {
			continue
		}
		remaining = append(remaining, m.Name)
		if m.Voter {
			f.Voters++
		}
	}

	after := without{c.Cluster(nil), lost, f.Majority(), map[string][]*lifecycle.Object{}}
	p := &prediction{facts: facts, remaining: remaining, after: after}
	p.pods()
	p.volumes()
	p.partners()
	p.moves()
	p.place()
	p.jobs()
	p.shares()
	p.addresses()
	p.links()
	f.Statements = foldForks(p.withoutMoot(), sources.ForkMembership(c.Incarnations))
	slices.SortStableFunc(f.Statements, func(a, b Statement) int { return a.Object.Compare(b.Object) })
	return f
}

// foldForks replaces the failures in each fork by one statement that is no failure, since a fork is not meant to outlive a machine.
func foldForks(all []Statement, inFork func(api.Key) bool) []Statement {
	list := all[:0]
	for _, s := range all {
		if !s.Fate.Fails() || !inFork(s.Object) {
			list = append(list, s)
			continue
		}

		folded := Statement{Subject: "fork " + s.Object.Namespace, Fate: OnlyThere, Why: "not all of it comes back, but it is disposable"}
		if !slices.Contains(list, folded) {
			list = append(list, folded)
		}
	}
	return list
}

// prediction is the state of [Predict].
type prediction struct {
	facts     Facts
	after     without
	remaining []string // the machines that are alive then
	// movers look for another machine. Their statements are made once all are known.
	movers     []*mover
	statements []Statement
}

func (p *prediction) say(s Statement) {
	if s.Subject == "" || !slices.Contains(p.statements, s) { // several pods may name one image
		p.statements = append(p.statements, s)
	}
}

func (p *prediction) isLost(machine string) bool { return slices.Contains(p.after.lost, machine) }

// cluster can be embedded without hiding the method Cluster.
type cluster = lifecycle.Cluster

// without is a cluster in which some machines have long been silent.
type without struct {
	cluster
	lost     []string
	majority bool
	// lists holds the objects by kind. The core would decode all pods again for each question.
	lists map[string][]*lifecycle.Object
}

func (w without) Objects(kind string) []*lifecycle.Object {
	if _, listed := w.lists[kind]; !listed {
		w.lists[kind] = w.cluster.Objects(kind)
	}
	return w.lists[kind]
}

func (w without) Cluster() lifecycle.Cluster { return w }

// IsPlan is false, since a plan assumes that each pod gets its turn to move.
func (w without) IsPlan() bool { return false }

func (w without) Member(machine string) lifecycle.Member {
	m := w.cluster.Member(machine)
	if slices.Contains(w.lost, machine) {
		m.Alive, m.Since, m.Silent = false, w.Now().AddDate(-1, 0, 0), w.majority
	}
	return m
}
