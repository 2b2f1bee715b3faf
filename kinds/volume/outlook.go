package volume

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/lifecycle"
)

// Outlook predicts the failover of a group of volumes whose home stays silent.
type Outlook struct {
	Volumes []State
	// Pods are those that would follow them.
	Pods []*lifecycle.Object
	// Heirs are the machines that they may fail over to, in the order in which they are tried. Each has a copy of all.
	Heirs []string
	// Grace is how long they wait before that.
	Grace time.Duration
	// Why is the reason if there is no such machine.
	Why string
}

// OutlookOf returns the outlook of a volume, in a cluster in which its home is silent.
func OutlookOf(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) Outlook {
	g := groupOf(c, pods, o)
	out := Outlook{Volumes: g.volumes}
	for _, u := range g.essential().users {
		out.Pods = append(out.Pods, u.Pod)
	}
	for _, v := range g.volumes {
		out.Grace = max(out.Grace, v.grace())
	}

	if !transition(g.homeFacts()).fromCopy() {
		out.Why = whyNoFailover(g)
		return out
	}
	for _, machine := range failoverCandidates(c, g.self) {
		lacks := func(v State) bool { return !slices.Contains(failoverCandidates(c, v), machine) }
		if c.Member(machine).Alive && g.allowed(machine) && !slices.ContainsFunc(g.volumes, lacks) {
			out.Heirs = append(out.Heirs, machine)
		}
	}
	if len(out.Heirs) == 0 {
		out.Why = "no machine has a copy of each volume of its pods"
	}
	return out
}

// Copies returns the machines that have received a copy of a volume, according to its status.
func Copies(s State) []string { return s.copied() }

// whyNoFailover tells people why a volume does not meet the [failoverConditions]. It names a lasting cause first.
func whyNoFailover(g *group) string {
	for _, v := range append([]State{g.self}, g.volumes...) {
		name := v.Key.String()
		if v.Key == g.self.Key {
			name = "it"
		}
		switch _, restoring := v.Restoring(); {
		case restoring || v.Request.From != "":
			return name + " waits for other data, and does not fail over meanwhile"
		case !v.Claim.Leased || !leased(v.Fields):
			return name + " has no onLoss: failover"
		case unfitCopies(g.c, v) != "":
			return unfitCopies(g.c, v)
		case g.standby(v) == "":
			return name + " has no copy on a remaining machine"
		}
	}

	if !g.c.Member(g.self.Claim.Machine).Silent {
		return "a failover needs a majority of the voters"
	}
	for _, u := range g.mounters {
		if u.Unguarded && u.Runs == g.self.Claim.Machine {
			return fmt.Sprintf("%s has not restarted since failover was turned on", u.Pod.Key)
		}
	}
	return "its pods could not follow: " + g.whyPodsCannotFollow()
}

// Grace returns how long the volume's home may be silent before a failover begins.
func (s State) Grace() time.Duration { return s.grace() }
