package volume

import (
	"fmt"
	"slices"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
)

// This file is the state machine of a volume. No state is stored: each evaluation computes it from the log and the members, so a
// volume resumes after any crash. The functions here are pure, and facts.go gathers their inputs.
//
// The state has two parts, which change independently. The [phase] says which data is the volume's, and the [move] whether that data
// is on its way to another machine.

// phase is the state of a volume's data. [transition] chooses the next home, [location.phase] names the result, and [locate] acts on it.
type phase string

const (
	// A volume begins unplaced: it has no claim yet, and a request names its first home and its first data.
	unplaced phase = "unplaced"
	// It is atHome while it continues with the data of its newest claim. The phases unplaced, failingOver and restoring end here once
	// the step hold of the new home has published a claim.
	atHome phase = "at home"
	// It is failingOver while all [failoverConditions] hold. The standby waits for the lease, and continues from its copy.
	failingOver phase = "failing over"
	// It is restoring while a person's request replaces its data with a backup, a snapshot, or other data on a machine.
	restoring phase = "restoring"
	// A rollback with data is stoppingPods before it is restoring; see restore.go.
	stoppingPods phase = "stopping pods"
	// A rollback can't end if one of its workloads has been replaced, or if the request has expired because the data has moved or
	// failed over. A person has to cancel it, or choose the data.
	rollbackAbandoned phase = "rollback abandoned"
	rollbackExpired   phase = "rollback expired"
	// It is lost if the machine that should have its data does not belong to the cluster, until a person chooses other data.
	lost phase = "lost"
)

// transition returns the machine that should hold a volume now, and the data that it continues from.
func transition(f homeFacts) nextHome {
	rollback, inRollback := f.Volume.Restoring()
	stay := Request{Machine: f.Volume.Claim.Machine}

	switch request := f.Volume.Request; {
	case request.From != "": // to unplaced or restoring, or in a rollback first to stoppingPods or rollbackAbandoned
		next := nextHomeAt(request)
		next.Awaited, next.Abandoned = f.AwaitedWorkload(rollback)
		return next
	case inRollback: // to rollbackExpired
		next := nextHomeAt(stay)
		next.Expired = true
		return next
	case unmetCondition(f) == "": // to failingOver
		return nextHomeAt(Request{Machine: f.Standby(f.Volume), From: host.FromCopy})
	}
	return nextHomeAt(stay) // to atHome
}

// phase returns the phase that a transition has led to.
func (l locateReads) phase() phase {
	switch {
	case l.Next.Expired:
		return rollbackExpired
	case l.Next.Abandoned:
		return rollbackAbandoned
	case l.Next.Awaited != "":
		return stoppingPods
	case !l.NextBelongs:
		return lost
	case l.Next.fromCopy():
		return failingOver
	case l.Next.From == "":
		return atHome
	case l.Claimed == "":
		return unplaced
	}
	return restoring
}

// locate is the step that publishes the home. All other steps that work on the data wait for it. last are its previous outputs.
func locate(r locateReads, last locateStatus, f locateFacts) (locateStatus, error) {
	out := locateStatus{Machine: codec.Some(r.Next.machine()), Tried: r.Tried}

	switch r.phase() {
	case unplaced, atHome, restoring:
	case failingOver:
		out.Silent = codec.Some(f.SilentSince(r.Claimed))
	case stoppingPods:
		return last, awaitingPods(f.Key, r.Next.Awaited)
	case rollbackAbandoned:
		return last, abandonedRollback(f.Key, r.Next.Awaited, last)
	case rollbackExpired:
		return last, expiredRollback(f.Key, last)
	case lost:
		return locateStatus{}, lostWith(r.Next.machine(), last, f.Belongs)
	}
	return out, nil
}

// failoverConditions make a volume fail over: all of them must hold, and no request for other data or rollback may be pending.
//
// They are checked in order, up to the first that does not hold. So the voters are asked only after the grace.
//
// They only choose the standby. Its step hold then needs the volume's lease, which rules out two writers, and refuses a copy that is
// damaged or older than [MaxLoss]. The next standby is tried then.
var failoverConditions = []struct {
	name  string
	holds func(homeFacts) bool
}{
	{"the home has confirmed onLoss: failover", func(f homeFacts) bool {
		return f.Volume.Claim.Leased
	}},
	{"the home has been silent for the grace, or shuts down with a copy in sync", func(f homeFacts) bool {
		return f.isDue(f.Volume)
	}},
	{"a majority of the voters finds the home silent, unless it was removed or shuts down with a copy in sync", func(f homeFacts) bool {
		home := f.AskVoters()
		return home.Silent || home.Removed || f.hasBegun() || f.SwapsRoles(f.Volume)
	}},
	{"each volume of the group on that home has a standby, and is due as well", func(f homeFacts) bool {
		// The pods could not run with only a part of their volumes.
		return !slices.ContainsFunc(f.atSameHome(), func(v State) bool { return f.Standby(v) == "" || !f.isDue(v) })
	}},
	{"no pod runs on the home without the lease", func(f homeFacts) bool {
		// Such a pod has not restarted since failover was turned on, so it may still write.
		return !slices.ContainsFunc(f.Users, func(u User) bool { return u.Unguarded && u.Runs == f.Volume.Claim.Machine })
	}},
	{"none of those volumes waits for a dead peer whose kernel still answers", func(f homeFacts) bool {
		return f.hasBegun() || !slices.ContainsFunc(f.atSameHome(), f.AwaitsPeer)
	}},
	{"the pods could run afterwards", func(f homeFacts) bool {
		return f.hasBegun() || f.PodsCanFollow()
	}},
}

// unmetCondition returns the name of the first of the [failoverConditions] that does not hold, or "".
func unmetCondition(f homeFacts) string {
	for _, condition := range failoverConditions {
		if !condition.holds(f) {
			return condition.name
		}
	}
	return ""
}

// isDue reports whether a volume has waited long enough for the home.
func (f homeFacts) isDue(v State) bool { return f.SwapsRoles(v) || f.GraceIsOver(v) }

// hasBegun reports whether [locate] has published a failover. The lease makes it safe from then on, so fewer conditions apply.
func (f homeFacts) hasBegun() bool {
	status := f.Volume.status()
	return status.HasSilent() && status.Machine() != f.Volume.Claim.Machine
}

// atSameHome returns the volumes of the group that share the volume's home, including itself.
func (f homeFacts) atSameHome() []State {
	return slices.DeleteFunc(slices.Clone(f.Group), func(v State) bool { return v.Home() != f.Volume.Claim.Machine })
}

// move is the state of a volume's move. It selects the steps that run:
//
//	Moving  Sent
//	no      no     at rest, until [chooseTarget] picks another machine
//	yes     no     send copies the data while the pods run
//	yes     yes    the pods stop, vacate waits for that, and transfer sends the last round, whose claim makes the target the home
//	no      yes    the move has ended or was cancelled, and send clears status.sent
type move struct {
	moving
	Sent bool `path:"sent"`
}

type moving struct {
	Moving bool `path:"moving"`
}

func moveOf(s State) move {
	return move{moving: moving{Moving: s.Target() != s.Home()}, Sent: s.status().HasSent()}
}

// The values of [lifecycle.Step.If] for the steps of a move.
var (
	whileMoving       = codec.Paths[moving]()
	whileMovingOrSent = codec.Paths[move]()
)

// chooseTarget returns the machine that should have a group's data. Any other than the home begins a move. If the group can't move
// as it should, it also returns the reason.
func chooseTarget(f moveFacts) (machine, why string) {
	if f.HeldByDrain() {
		return f.Home, ""
	}

	machine, why = bestMachine(f)
	if why == "" && machine != f.Requested {
		machine, why = f.WithRoom(machine)
	}

	for _, u := range f.Users {
		stuck := u.Once || (u.Stuck && !f.Barred(u.Runs))                      // a barred machine may lack the pod's secrets
		if stuck && u.Runs != machine && f.IsHome(u.Runs) && f.Alive(u.Runs) { // or the other pods would stop, and wait for it
			return u.Runs, fmt.Sprintf("it can't move while %s could not start again; see `peer why %[1]s`", u.Pod.Key)
		}
	}
	return machine, why
}

// bestMachine returns the first preferred machine that fits the pods, or else any that does. Data can't move from a silent home.
func bestMachine(f moveFacts) (machine, why string) {
	if !f.Alive(f.Home) {
		if why = f.WhyPodsCannotFollow(); why != "" {
			why = "it does not fail over, since " + why
		}
		return f.Home, why
	}

	for _, preferred := range f.Preferred {
		switch machine, why = f.Fit(preferred); {
		case machine != "":
			return machine, ""
		case preferred == f.Home && f.HomeUsable() && f.Tied():
			return f.Home, fmt.Sprintf("it stays with a directory that its pod writes to, although %s; `peer volume move` parts them", why)
		case preferred == f.Requested && preferred != f.Home && f.HomeUsable() && !f.Barred(f.Home):
			return f.Home, fmt.Sprintf("it can't move as requested: %s; `peer volume cancel %s` ends the request", why, f.Requester)
		}
	}

	if machine, why = f.Fit(anyMachine); machine == "" {
		return f.Home, "it has to move, but " + why
	}
	return machine, ""
}
