package volume

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// Pods answers questions about the pods that use volumes.
type Pods interface {
	// Users returns the pods that need a volume, sorted by key.
	Users(c lifecycle.Cluster, volume api.Key) []User
	// Fit returns a machine for all the pods, or else the reason why there is none.
	Fit(v lifecycle.View, pods []*lifecycle.Object, w Wish) (machine, why string)
}

// User is a pod that needs volumes.
type User struct {
	Pod     *lifecycle.Object
	Volumes []api.Key
	// Placed is the pod's machine, and Runs the machine that has its containers.
	Placed, Runs string
	Images       []string
	Require      map[string]string // labels
	Exclude      map[string][]string
	// NeedsManager means that it runs only on managers.
	NeedsManager bool
	// Demand changes when the pod may fit other machines than before.
	Demand string
	// Stuck means that it runs, but could not start anywhere now.
	Stuck bool
	// Unguarded means that its containers run without a lease.
	Unguarded bool
	// Once means that it has started, and never starts again.
	Once bool
	// Follows means that it goes where its volumes go, or ends, and has no say in their place.
	Follows bool
}

// Wish has the constraints on the choice of a machine.
type Wish struct {
	Seed  string // breaks ties
	Only  string // the only candidate; optional
	Home  string // a machine that counts even if it takes no new pods
	Avoid []string
	// Namespace is that of the volumes. Only its machines are candidates.
	Namespace string
	// IgnoreDevices admits machines that lack the devices of the pods.
	IgnoreDevices bool
	// Followers are pods whose reservations don't count; see [User.Follows].
	Followers []api.Key
	// Barred returns why the volumes rule a machine out, or "". Optional.
	Barred func(machine string) string
}

// constraints is [Wish] under the usual term. The exported name has to stay.
type constraints = Wish

// group is a set of volumes that must be on one machine, because pods use them together.
type group struct {
	c       lifecycle.Cluster
	pods    Pods
	self    State
	volumes []State // sorted by key
	// users are the pods that decide the group's place. mounters are those and the followers, since any of them may write.
	users, mounters []User
}

func groupOf(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) *group {
	g := &group{c: c, pods: pods, self: In(c, o)}
	g.volumes = []State{g.self}
	seen := map[api.Key]bool{o.Key: true}
	for i := 0; i < len(g.volumes); i++ {
		for _, u := range pods.Users(c, g.volumes[i].Key) {
			if seen[u.Pod.Key] {
				continue
			}
			seen[u.Pod.Key], g.mounters = true, append(g.mounters, u)
			if u.Follows && u.Runs == "" { // it keeps volumes together, but does not bring them together
				continue
			}
			for _, key := range u.Volumes {
				if other, ok := c.Object(key); ok && !other.Deleted && !seen[key] && !u.Pod.Deleted && slices.Contains(u.Volumes, g.volumes[i].Key) {
					seen[key], g.volumes = true, append(g.volumes, In(c, other))
				}
			}
		}
	}
	for i, u := range g.mounters {
		isMissed := func(s State) bool { return s.dataMissing && s.Home() == u.Runs && slices.Contains(u.Volumes, s.Key) }
		g.mounters[i].Stuck = u.Stuck || slices.ContainsFunc(g.volumes, isMissed)
	}
	slices.SortFunc(g.volumes, func(a, b State) int { return a.Key.Compare(b.Key) })
	slices.SortFunc(g.mounters, func(a, b User) int { return a.Pod.Key.Compare(b.Pod.Key) })
	g.users = slices.DeleteFunc(slices.Clone(g.mounters), func(u User) bool { return u.Follows })
	return g
}

func (g *group) leads() bool { return g.self.Key == g.volumes[0].Key }

func (g *group) isHome(machine string) bool {
	return slices.ContainsFunc(g.volumes, func(s State) bool { return s.Home() == machine })
}

// silentFor reports whether a machine has been silent for some time.
func (g *group) silentFor(machine string, d time.Duration) bool {
	return maintenance.SilentFor(g.c, g.c.Member(machine), d, false)
}

// usable reports whether a machine is not drained, and has not been silent for longer than the patience.
func (g *group) usable(machine string, patience time.Duration) bool {
	m, ok := g.c.Follow(api.Key{Kind: "Machine", Name: machine})
	return !g.silentFor(machine, patience) && ok && fields.MachineLifecycle(m.Fields).Target() != api.TargetDrained
}

// whyPodsCannotFollow returns the reason if the pods could not run after a failover, which would then lose writes for nothing.
// A drained machine runs the pods of its volumes.
func (g *group) whyPodsCannotFollow() string {
	g.c.Follow(api.Key{Kind: "Machine"})
	g.c.Follow(api.Key{Kind: "Pod"})
	if standby := g.standby(g.self); standby == "" || (!g.usable(standby, 0) && g.suits(standby)) {
		return ""
	}
	_, why := g.essential().fit(constraints{})
	return why
}

// essential returns the group with only the pods for which it has copies and fails over: those that are placed, and
// would start again. If there are none, those count that wait for a machine.
func (g *group) essential() *group {
	e := *g
	e.users = slices.DeleteFunc(slices.Clone(g.users), func(u User) bool {
		return u.Once || u.Pod.Deleted || (u.Placed == "" && u.Runs == "")
	})
	if len(e.users) == 0 {
		e.users = slices.DeleteFunc(slices.Clone(g.users), func(u User) bool { return u.Once })
	}
	return &e
}

// suits reports whether a machine has the labels that the pods require, and is not barred.
func (g *group) suits(machine string) bool {
	if g.essential().barred(machine) {
		return false
	}

	m, ok := g.c.Follow(api.Key{Kind: "Machine", Name: machine})
	for _, u := range g.essential().users {
		if !ok || u.Pod.Deleted {
			continue
		}
		if (sched.Machine{Name: machine, Labels: selector.Labels(m)}).Mismatch(u.Require, u.Exclude) != "" {
			return false
		}
	}
	return true
}

// standby returns the machine to which a volume can fail over, or "". If no copy was usable, the first one is retried.
func (g *group) standby(s State) (first string) {
	for _, machine := range failoverCandidates(g.c, s) {
		if s.Claim.Leased && leased(s.Fields) && g.c.Member(machine).Alive && g.allowed(machine) {
			first = cmp.Or(first, machine)
			if !slices.Contains(s.tried, machine) {
				return machine
			}
		}
	}
	return first
}

// requested returns the machine that a person has chosen for the group, or "".
func (g *group) requested() string { return g.requester().Request.Machine }

// requester returns the volume whose request counts for the group, or the zero value.
func (g *group) requester() State {
	for _, s := range g.volumes {
		if s.Request.Machine != "" && s.Claim.Machine != "" {
			return s
		}
	}
	return State{}
}

// preferred returns the machines to which the least data has to move, best first.
func (g *group) preferred() (list []string) {
	first := g.volumes[0]
	if !g.leads() {
		return []string{first.Target()}
	}
	list = append(list, g.requested())
	for _, u := range g.users {
		if g.isHome(u.Placed) {
			list = append(list, u.Placed)
		}
	}
	list = slices.Concat(list, []string{first.Home(), first.Target()}, first.assigned())
	return slices.Compact(slices.DeleteFunc(list, func(machine string) bool { return machine == "" }))
}

func (g *group) fit(w constraints) (machine, why string) {
	var pods []*lifecycle.Object
	for _, u := range g.users {
		if !u.Pod.Deleted {
			pods = append(pods, u.Pod)
		}
	}
	for _, u := range g.mounters {
		if u.Follows {
			w.Followers = append(w.Followers, u.Pod.Key)
		}
	}

	w.Seed, w.Namespace = g.volumes[0].ID, g.self.Key.Namespace
	w.Barred = func(machine string) string { return syncLack(g, machine) }
	if g.isHome(w.Only) && (len(pods) == 0 || slices.ContainsFunc(g.users, func(u User) bool { return u.Placed == w.Only })) {
		w.Home = w.Only
	}
	return g.pods.Fit(g.c, pods, w)
}

// Target returns the machine that a volume belongs on, and the reason if it can't move as it should.
func Target(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) (machine, why string) {
	g := groupOf(c, pods, o)
	g.self = g.volumes[0]
	return chooseTarget(g.moveFacts())
}

// Companions returns the other volumes of a volume's group that still have the same home.
func Companions(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) []State {
	g := groupOf(c, pods, o)
	return slices.DeleteFunc(g.volumes, func(s State) bool { return s.Key == o.Key || s.Home() != g.self.Claim.Machine })
}

// sparePatience is how long a machine with a copy may be silent before another one gets a copy.
const sparePatience = 5 * time.Minute

// spares returns the machines that can go on keeping copies, best first.
func (g *group) spares() (list []string) {
	chosen := slices.Concat(g.volumes[0].assigned(), g.self.assigned())
	for _, machine := range slices.Concat(oldPartners(g.volumes), chosen, []string{g.evacuated()}) {
		if machine != "" && machine != g.self.Home() && keepsCopy(g, machine) && g.suits(machine) && !slices.Contains(list, machine) {
			list = append(list, machine)
		}
	}
	return list
}
