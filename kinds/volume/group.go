package volume

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/internal/maintenance"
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
}

// Wish restricts the choice of a machine.
type Wish struct {
	Seed  string // breaks ties
	Only  string // the only candidate; optional
	Home  string // a machine that counts even if it takes no new pods
	Avoid []string
	// Namespace is that of the volumes. Only its machines are candidates.
	Namespace string
	// IgnoreDevices admits machines that lack the devices of the pods.
	IgnoreDevices bool
	// Barred returns why the volumes rule a machine out, or "". Optional.
	Barred func(machine string) string
}

// group is a set of volumes that must be on one machine, because pods use them together.
type group struct {
	c       lifecycle.Cluster
	pods    Pods
	self    State
	volumes []State // sorted by key
	users   []User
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
			seen[u.Pod.Key], g.users = true, append(g.users, u)
			for _, key := range u.Volumes {
				if other, ok := c.Object(key); ok && !other.Deleted && !seen[key] && !u.Pod.Deleted && slices.Contains(u.Volumes, g.volumes[i].Key) {
					seen[key], g.volumes = true, append(g.volumes, In(c, other))
				}
			}
		}
	}
	for i, u := range g.users {
		g.users[i].Stuck = u.Stuck || slices.ContainsFunc(g.volumes, func(s State) bool { return s.lost && s.Home() == u.Runs && slices.Contains(u.Volumes, s.Key) })
	}
	slices.SortFunc(g.volumes, func(a, b State) int { return a.Key.Compare(b.Key) })
	slices.SortFunc(g.users, func(a, b User) int { return a.Pod.Key.Compare(b.Pod.Key) })
	return g
}

func (g *group) leads() bool { return g.self.Key == g.volumes[0].Key }

func (g *group) isHome(machine string) bool {
	return slices.ContainsFunc(g.volumes, func(s State) bool { return s.Home() == machine })
}

// derive returns the fields that the steps read of the claims, the group and the machines.
func (g *group) derive() api.Fields {
	s := g.self
	f := claimFields("claim", s.Claim)
	next := g.successor()
	f["next.machine"], f["next.from"], f["member"] = api.Str(next.Machine), api.Str(next.From), api.Bool(g.c.Belongs(next.Machine))
	deriveWaits(g.c, s, f)
	deriveMounts(s, g.users, f)
	derivePostponed(s, g.volumes, f)
	deriveSync(s, f)
	if next.From == host.FromCopy && len(s.tried) > 0 {
		f["tried"] = api.List(s.tried...)
	}
	var causes, running, images, pods []string
	for _, machine := range append(g.preferred(), s.Home()) {
		causes = append(causes, machine, fmt.Sprint(g.usable(machine, 0), g.c.Member(machine).Alive))
		if g.barred(machine) {
			causes = append(causes, "barred")
		}
	}
	if (draining{g}).stays() {
		causes = append(causes, "stays")
	}
	causes = append(causes, g.full(fullForMove)...)
	for _, u := range g.users {
		causes, images = append(causes, u.Demand, fmt.Sprint(u.Stuck)), append(images, u.Images...)
		pods = append(pods, u.Pod.ID)
		if u.Runs == s.Claim.Machine && slices.Contains(u.Volumes, s.Key) {
			running = append(running, u.Pod.Key.String())
		}
	}
	f["group"], f["running"], f["images"] = api.List(append(causes, g.requested())...), api.List(running...), api.List(slices.Compact(slices.Sorted(slices.Values(images)))...)
	if s.Target() != s.Home() {
		f["moving"], f["pods"] = "true", api.List(pods...)
	}
	if s.Status.Has("status.sent") {
		f["sent"] = "true"
	}
	if s.Fields.Int("spec.copies") > 0 {
		f["spares"] = api.List(slices.Concat(g.spares(), g.full(fullForCopy), g.refused())...)
		if machine := g.evacuated(); machine != "" {
			f[derivedEvacuated] = api.Str(machine)
		}
		deriveCopies(g.c, s, next, f)
	}
	return f
}

// lasted reports whether a machine has been silent for some time.
func (g *group) lasted(m lifecycle.Member, d time.Duration) bool {
	return maintenance.SilentFor(g.c, m, d)
}

// usable reports whether a machine is not drained, and has not been silent for longer than the patience.
func (g *group) usable(machine string, patience time.Duration) bool {
	m, ok := g.c.Follow(api.Key{Kind: "Machine", Name: machine})
	return !g.lasted(g.c.Member(machine), patience) && ok && m.Fields.String("lifecycle.target") != api.TargetDrained
}

// successor returns the machine that should hold the volume now, and the data that it continues from.
func (g *group) successor() Request {
	s, stay := g.self, Request{Machine: g.self.Claim.Machine}
	if s.Request.From != "" {
		return s.Request
	}
	if _, lapsed := s.Restoring(); lapsed {
		return stay // until a person cancels that
	}
	home := g.c.Member(stay.Machine)
	due := func(v State) bool { return swapsRoles(g.c, v) || g.lasted(home, v.grace()) }
	if !s.Claim.Leased || !due(s) {
		return stay
	}
	begun := s.Status.Has("status.silent") && s.Status.String("status.machine") != stay.Machine // the lease makes it safe from then on
	g.c.Ask(stay.Machine)
	if !home.Silent && !home.Removed && !begun && !swapsRoles(g.c, s) {
		return stay
	}
	if slices.ContainsFunc(g.volumes, func(v State) bool { return v.Home() == stay.Machine && (g.heir(v) == "" || !due(v)) }) {
		return stay // the pods could not run anyway
	}
	if slices.ContainsFunc(g.users, func(u User) bool { return u.Unguarded && u.Runs == stay.Machine }) {
		return stay // it has not restarted since failover was turned on, so it may still write
	}
	waits := func(v State) bool { return v.Home() == stay.Machine && awaitsPeer(g.c, v) }
	if !begun && (slices.ContainsFunc(g.volumes, waits) || g.nowhere() != "") {
		return stay
	}
	return Request{g.heir(s), host.FromCopy}
}

// nowhere returns the reason if the pods could not run after a failover, which would then lose writes for nothing.
// A drained machine runs the pods of its volumes.
func (g *group) nowhere() string {
	g.c.Follow(api.Key{Kind: "Machine"})
	g.c.Follow(api.Key{Kind: "Pod"})
	if heir := g.heir(g.self); heir == "" || !g.usable(heir, 0) && g.suits(heir) {
		return ""
	}
	_, why := g.essential().fit(Wish{})
	return why
}

// essential returns the group with only the pods for which it has copies and fails over: those that are placed, and
// would start again. If there are none, those count that wait for a machine.
func (g *group) essential() *group {
	e := *g
	e.users = slices.DeleteFunc(slices.Clone(g.users), func(u User) bool { return u.Once || u.Pod.Deleted || u.Placed == "" && u.Runs == "" })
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
		if (sched.Machine{Name: machine, Labels: m.Fields.Map("spec.labels")}).Mismatch(u.Require, u.Exclude) != "" {
			return false
		}
	}
	return true
}

// heir returns the machine to which a volume can fail over, or "". If no copy was usable, the first one is retried.
func (g *group) heir(s State) (first string) {
	for _, machine := range heirs(g.c, s) {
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
func (g *group) requested() string {
	for _, s := range g.volumes {
		if s.Request.Machine != "" && s.Claim.Machine != "" {
			return s.Request.Machine
		}
	}
	return ""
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
	list = slices.Concat(list, []string{first.Home(), first.Target()}, first.copies("status.copies"))
	return slices.Compact(slices.DeleteFunc(list, func(machine string) bool { return machine == "" }))
}

func (g *group) fit(w Wish) (machine, why string) {
	var pods []*lifecycle.Object
	for _, u := range g.users {
		if !u.Pod.Deleted {
			pods = append(pods, u.Pod)
		}
	}
	w.Seed, w.Namespace = g.volumes[0].ID, g.self.Key.Namespace
	w.Barred = func(machine string) string { return syncLack(g, machine) }
	if g.isHome(w.Only) && (len(pods) == 0 || slices.ContainsFunc(g.users, func(u User) bool { return u.Placed == w.Only })) {
		w.Home = w.Only
	}
	return g.pods.Fit(g.c, pods, w)
}

// target returns the machine that should have the group's data. If the volume can't move as it should, it also
// returns the reason.
func (g *group) target() (machine, why string) {
	if (draining{g}).stays() {
		return g.self.Home(), ""
	}
	if machine, why = g.choose(); why == "" && machine != g.requested() {
		machine, why = g.roomier(fullForMove, machine)
	}
	for _, u := range g.users {
		stuck := u.Once || (u.Stuck && !g.barred(u.Runs))                               // a barred machine may lack the pod's secrets
		if stuck && u.Runs != machine && g.isHome(u.Runs) && g.c.Member(u.Runs).Alive { // or the other pods would stop, and wait for it
			return u.Runs, fmt.Sprintf("it can't move while %s could not start again; see `peer why %[1]s`", u.Pod.Key)
		}
	}
	return machine, why
}

func (g *group) choose() (machine, why string) {
	home := g.self.Home()
	if !g.c.Member(home).Alive {
		if why = g.nowhere(); why != "" {
			why = "it does not fail over, since " + why
		}
		return home, why
	}
	for _, preferred := range g.preferred() {
		switch machine, why = g.fit(Wish{Only: preferred}); {
		case machine != "":
			return machine, ""
		case preferred == home && g.usable(home, 0) && draining{g}.tied():
			return home, fmt.Sprintf("it stays with a directory that its pod writes to, although %s; `peer volume move` parts them", why)
		case preferred == g.requested() && preferred != home && g.usable(home, 0) && !g.barred(home):
			return home, fmt.Sprintf("it can't move as requested: %s; `peer volume cancel %s` ends the request", why, g.self.Key)
		}
	}
	if machine, why = g.fit(Wish{}); machine == "" {
		return home, "it has to move, but " + why
	}
	return machine, ""
}

// Target returns the machine that a volume belongs on, and the reason if it can't move as it should.
func Target(c lifecycle.Cluster, pods Pods, o *lifecycle.Object) (machine, why string) {
	g := groupOf(c, pods, o)
	g.self = g.volumes[0]
	return g.target()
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
	chosen := slices.Concat(g.volumes[0].copies("status.copies"), g.self.copies("status.copies"))
	for _, machine := range slices.Concat(oldPartners(g.volumes), chosen, []string{g.evacuated()}) {
		if machine != "" && machine != g.self.Home() && keepsCopy(g, machine) && g.suits(machine) && !slices.Contains(list, machine) {
			list = append(list, machine)
		}
	}
	return list
}

func (g *group) schedule() (lifecycle.Outputs, error) {
	machine, why := g.volumes[0].Target(), ""
	if g.leads() || (machine == g.self.Home() && draining{g}.stays()) {
		machine, why = g.target()
	} else if !g.usable(machine, 0) {
		machine, why = g.self.Home(), fmt.Sprintf("it has to be with %s, whose machine is drained, silent or removed", g.volumes[0].Key)
	} else if !g.allowed(machine) {
		machine, why = g.self.Home(), fmt.Sprintf("it has to be with %s, whose machine the namespace rules out", g.volumes[0].Key)
	} else if lack := syncLack(g, machine); lack != "" {
		machine, why = g.self.Home(), fmt.Sprintf("it has to be with %s, whose machine %s", g.volumes[0].Key, lack)
	}
	return decided(lifecycle.Outputs{"status.target": api.Str(machine)}, why)
}

// spread chooses the machines for the copies.
func (g *group) spread() (lifecycle.Outputs, error) {
	want, list := int(g.self.Fields.Int("spec.copies")), g.spares()
	avoid := append(g.refused(), g.self.Home())
	for lost := (zoning{g}).lostNear(list); len(list) < want; lost-- {
		machine, why := zoning{g}.fitCopy(slices.Concat(list, avoid), lost > 0)
		if machine == "" {
			return decided(lifecycle.Outputs{"status.copies": api.List(list...)}, fmt.Sprintf("it has %d of %d copies, and %s", len(list), want, why))
		}
		list = append(list, machine)
	}
	list = zoning{g}.keep(list, want)
	why := make([]string, want)
	for i, machine := range list {
		if g.leads() || !slices.Contains(g.volumes[0].copies("status.copies"), machine) {
			list[i], why[i] = g.roomier(fullForCopy, machine, slices.Concat(avoid, list)...)
		}
	}
	out := lifecycle.Outputs{"status.copies": api.List(list...)}
	stays := g.noteEvacuation(out)
	return decided(out, cmp.Or(append(why, stays)...))
}

func decided(out lifecycle.Outputs, why string) (lifecycle.Outputs, error) {
	if why != "" {
		return nil, &lifecycle.Error{Code: api.VolumeUnplaced, Message: why, Wait: true, Outputs: out}
	}
	return out, nil
}
