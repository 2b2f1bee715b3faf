package volume

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/grace"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
)

// This file gathers the facts that states.go decides with.
//
// A fact that needs the cluster is a function. Looking it up has effects: the volume is evaluated again when anything that it has read
// changes or a deadline passes, and the voters may be asked. So a decision calls only those that it needs.

// homeFacts are the inputs of [transition]. The home is that of the volume's claim.
type homeFacts struct {
	Volume State
	// Group includes the volume, and Users are the pods of all of them.
	Group []State
	Users []User

	// AwaitedWorkload returns the first workload that has yet to stop for a rollback, or "", and whether it has been replaced.
	AwaitedWorkload func(Restore) (key string, replaced bool)
	// GraceIsOver reports whether gossip has found the home silent for the grace of a volume. A removed one needs no time.
	GraceIsOver func(State) bool
	// AskVoters asks whether the home is silent, and returns the answer so far. An answer causes another evaluation.
	AskVoters func() lifecycle.Member
	// SwapsRoles reports whether a synchronous volume's home has stopped its pods for a shutdown, and its copy can take over.
	SwapsRoles func(State) bool
	// Standby returns a live machine with a copy that a volume may continue from, or "". [failoverCandidates] says which
	// copies count. Both the claim and the spec must have onLoss: failover, and the namespace must allow the machine.
	Standby func(State) string
	// AwaitsPeer reports whether a failover would lose writes while only the home's peer is dead, for at most [PeerPatience].
	AwaitsPeer func(State) bool
	// PodsCanFollow reports whether a machine could run the pods after a failover.
	PodsCanFollow func() bool
}

func (g *group) homeFacts() homeFacts {
	c, home := g.c, g.self.Claim.Machine
	return homeFacts{
		Volume: g.self, Group: g.volumes, Users: g.mounters,

		AwaitedWorkload: func(r Restore) (string, bool) { return awaitedWorkload(c, r) },
		GraceIsOver: func(v State) bool {
			return maintenance.SilentFor(c, c.Member(home), v.grace(), grace.IsShort(v.Fields))
		},
		AskVoters: func() lifecycle.Member {
			c.Ask(home)
			return c.Member(home)
		},
		SwapsRoles:    func(v State) bool { return swapsRoles(c, v) },
		Standby:       g.standby,
		AwaitsPeer:    func(v State) bool { return awaitsPeer(c, v) },
		PodsCanFollow: func() bool { return g.whyPodsCannotFollow() == "" },
	}
}

// locateFacts are the inputs of [locate] beside its reads.
type locateFacts struct {
	Key         api.Key
	Belongs     func(machine string) bool
	SilentSince func(machine string) time.Time
}

func locateFactsOf(v lifecycle.View, key api.Key) locateFacts {
	return locateFacts{
		Key:         key,
		Belongs:     func(machine string) bool { return v.Cluster().Belongs(machine) },
		SilentSince: func(machine string) time.Time { return v.Member(machine).Since },
	}
}

// anyMachine lets [moveFacts.Fit] choose among all machines.
const anyMachine = ""

// moveFacts are the inputs of [chooseTarget].
type moveFacts struct {
	Home  string
	Users []User
	// Requested is the machine that a person has chosen for the group, or "". Requester is the volume that has this request.
	Requested string
	Requester api.Key
	// Preferred are the machines to which the least data has to move, best first.
	Preferred []string

	// HeldByDrain reports whether the group stays on a machine that it should leave: it is parked there, or its pods await their turn.
	HeldByDrain func() bool
	// Tied reports whether a pod writes to a directory of the home.
	Tied func() bool
	// HomeUsable reports whether the home is alive and not drained.
	HomeUsable func() bool
	// IsHome reports whether a machine has a volume of the group, and Barred whether the group must not be there.
	IsHome, Barred, Alive func(machine string) bool
	// Fit returns the given machine, or with [anyMachine] the best one, if it fits the pods. Otherwise it returns the reason.
	Fit func(only string) (machine, why string)
	// WithRoom returns the given machine, unless that was full and another one may have room. If none may, it says so.
	WithRoom func(string) (machine, why string)
	// WhyPodsCannotFollow returns the reason if the pods could not run after a failover.
	WhyPodsCannotFollow func() string
}

func (g *group) moveFacts() moveFacts {
	home := g.self.Home()
	return moveFacts{
		Home: home, Users: g.users, Requested: g.requested(), Requester: g.requester().Key, Preferred: g.preferred(),

		HeldByDrain:         draining{g}.stays,
		Tied:                draining{g}.tied,
		HomeUsable:          func() bool { return g.usable(home, 0) },
		IsHome:              g.isHome,
		Barred:              g.barred,
		Alive:               func(machine string) bool { return g.c.Member(machine).Alive },
		Fit:                 func(only string) (string, string) { return g.fit(constraints{Only: only}) },
		WithRoom:            func(machine string) (string, string) { return g.roomier(forMove, machine) },
		WhyPodsCannotFollow: g.whyPodsCannotFollow,
	}
}
