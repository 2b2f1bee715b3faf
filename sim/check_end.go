package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/voters"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// settle waits until the cluster is at rest and everything runs where it should, and then makes the
// final checks. It returns how long that took.
func (c *checker) settle() time.Duration {
	longest, step := 5*time.Minute, time.Second
	if c.w.cfg.Sync { // a person may have to reset the quorum, and then to recover each volume
		longest, step = 8*time.Minute, 3*time.Second
	}
	begin := c.w.now
	invariant, why := 10, ""
	for c.w.violation == nil && c.w.now-begin < longest {
		c.w.places.mend() // also when the last carrier is removed late
		c.w.runFor(step)
		now, reason := c.open()
		if reason == "" {
			c.final()
			return c.w.now - begin
		}
		// While something is retried now and then, the cluster is at rest in between. Prefer the
		// reasons found at such times, since they name the actual problem.
		if now != 10 || invariant == 10 {
			invariant, why = now, reason
		}
	}
	c.w.fail(invariant, "%v after the last fault: %s", longest, why)
	return c.w.now - begin
}

// open returns a promise that is not kept yet, or "".
func (c *checker) open() (invariant int, why string) {
	// A person's wait for the quorum begins when it is lost, not when everything else has come to rest without it.
	if why := c.w.quorumLost(); why != "" {
		return 10, why
	}
	if c.w.cfg.Sync {
		c.w.pairs.check.answerVolumes()
	}
	if why := c.unrest(); why != "" {
		return 10, why
	}
	if why := c.misplaced(); why != "" {
		return 7, why
	}
	if why := c.leftOutside(); why != "" {
		return 8, why
	}
	if why := c.addresses(); why != "" {
		return 8, why
	}
	if why := misrouted(c.w); why != "" {
		return 8, why
	}
	if why := c.stranded(); why != "" {
		return 10, why
	}
	if why := discord(c.w); why != "" {
		return 23, why
	}
	return 24, crowdedZone(c.w)
}

// unrest returns why the cluster is not at rest, or "".
func (c *checker) unrest() string {
	up := c.w.running()
	if len(up) < len(c.w.members()) {
		return "a peer is down"
	}
	if c.w.chores > 0 {
		return "somebody still has to look who was removed"
	}
	for _, m := range up {
		if d := m.core.Digest(); d != up[0].core.Digest() {
			return fmt.Sprintf("%s and %s hold different entries", m.name, up[0].name)
		}
		for _, id := range sortedIDs(m.actions) {
			if m.actions[id].slow { // it may only check its earlier work, so its object can have converged
				return m.name + " still runs a slow action"
			}
		}
		if m.host.shutdown.ID != 0 {
			return m.name + " is shutting down"
		}
		if m.disk.Pending() != nil {
			return m.name + " has not synced yet"
		}
		if _, ok := m.core.See(machineKey(m.core.Self().Name)); !ok {
			return m.name + " has no object yet"
		}
		if o, ok := m.core.See(c.restless); ok && c.unsettled(m, o) != "" {
			return c.unsettled(m, o)
		}
	}
	for _, m := range up {
		for _, o := range m.core.List("") {
			if why := c.unsettled(m, o); why != "" {
				c.restless = o.Object.Key
				return why
			}
		}
	}
	return ""
}

// unsettled checks invariant 10 for one object: it is converged, or it is blocked or failed for a
// stated reason.
func (c *checker) unsettled(m *machine, o engine.Seen) string {
	for _, slot := range o.Object.Derived.Keys("children") {
		if o.Object.Derived.Has("children." + slot + ".young") { // the deployment records its values once the pod has run for a while
			return fmt.Sprintf("%s has a pod that has only just started", o.Object.Key)
		}
	}
	if crashes(o.Object) || o.Eval.Verdict == lifecycle.Converged {
		return ""
	}
	if o.Eval.Silent != "" && len(c.w.broken) > 0 && o.Eval.Verdict == lifecycle.Blocked {
		return ""
	}
	if _, member := m.core.IDOf(o.Object.Key.Name); o.Kind.Table.IsMachine && !member {
		return "" // the remains of a removed machine
	}
	for _, s := range o.Eval.Steps {
		stuck := (s.State == lifecycle.StateBlocked || s.State == lifecycle.StateRetrying || s.Code == api.UndoFailed && s.Step == volume.StepHold) && s.Message != ""
		silent := s.Code == api.MachineSilent && len(c.w.broken) > 0
		if key, err := kinds.Catalog().KeyFromString(s.For); err == nil && (s.State == lifecycle.StateUndoing || s.State == lifecycle.StateBlocked) {
			_, stuck = m.core.See(key) // a child is the cause, and is checked itself
		} else if err == nil && o.Kind.Table.IsMachine && !kinds.Catalog().Table(key.Kind).IsMachine {
			_, stuck = m.core.See(key) // a pod prevents the drain of its machine, and is checked itself
		}
		if (stuck || silent) && o.Eval.Verdict != lifecycle.Progressing {
			return ""
		}
	}
	return fmt.Sprintf("%s sees %s %s: %s", m.name, o.Object.Key, o.Eval.Verdict, steps(o.Eval))
}

func crashes(o *lifecycle.Object) bool {
	return o.Fields.String("spec.containers.app.image") == specs.ImageCrash
}

func steps(e lifecycle.Evaluation) (text string) {
	for _, s := range e.Steps {
		if s.State != lifecycle.StateDone && s.State != lifecycle.StateIdle {
			text += fmt.Sprintf(" %s %s for=%q machine=%q %s;", s.Step, s.State, s.For, s.Machine, s.Message)
		}
	}
	return text
}

// final makes all checks for a cluster at rest.
func (c *checker) final() {
	members := c.w.members()
	for _, m := range members {
		c.equal(m, m.core.StateHash())
		c.figures(m)
	}
	one := random.Pick(c.w.random.check, members) // all hold the same entries and have the same state now
	c.refold(one, one.core.StateHash())
	c.departed(one)
	if len(c.w.ranks.stolen) > 0 {
		robbedOfAuthority(c, one)
	}
	c.running()
	c.kept()
	c.explained(one)
	c.churn()
}

// kept checks invariant 2 at the end: every acknowledged change is on all disks.
func (c *checker) kept() {
	for _, k := range c.acks {
		if len(k.holders) == 0 {
			c.w.sometimes("an acknowledged change is lost with all its disks")
			continue
		}
		if !slices.ContainsFunc(k.holders, func(m *machine) bool { return !c.w.broken[m] }) {
			continue // it returns with the machines that are mended later
		}
		for _, m := range c.w.members() {
			if h, ok := m.disk.Hash(k.actor, k.seq); !ok || h != c.entries[k.actor][k.seq-1] {
				c.w.fail(2, "the acknowledged change %v of %s is not on the disk of %s", k.change, k.key, m.name)
			}
			c.wrote(m, k)
		}
	}
}

// misplaced checks invariant 7: every pod that should run does so exactly once, and nothing else
// runs.
func (c *checker) misplaced() string {
	where := map[string][]string{}
	for _, m := range c.w.members() {
		for _, id := range sortedIDs(m.host.pods) {
			where[id] = append(where[id], m.name)
		}
	}
	for _, o := range c.w.members()[0].core.List("Pod") {
		at := where[o.Object.ID]
		delete(where, o.Object.ID)
		if why := wrongPlace(c.w, o, at); why != "" {
			return why
		}
	}
	for _, id := range sortedIDs(where) {
		return fmt.Sprintf("%v runs pod %s, which no object wants", where[id], id)
	}
	return ""
}

// wrongPlace returns what is wrong with the machines that run a pod, or "".
func wrongPlace(w *World, o engine.Seen, at []string) string {
	wanted, home := o.Kind.Graph.Takes(o.Eval.Goal, api.TargetRunning), o.Object.Status().String("status.machine")
	switch {
	case len(at) > 1:
		return fmt.Sprintf("%s runs on %v", o.Object.Key, at)
	case crashes(o.Object) || o.Eval.Verdict != lifecycle.Converged:
	case wanted && len(at) == 0 && endedOnRemoved(o.Object, w): // it must not run again elsewhere
	case wanted && len(at) == 0:
		return fmt.Sprintf("%s is converged and runs nowhere", o.Object.Key)
	case wanted && at[0] != home:
		return fmt.Sprintf("%s runs on %s, and its status says %s", o.Object.Key, at[0], home)
	case !wanted && len(at) > 0:
		return fmt.Sprintf("%s is stopped and runs on %v", o.Object.Key, at)
	}
	return ""
}

// endedOnRemoved reports whether a pod with restart: never has really ended, on a machine that was removed since.
func endedOnRemoved(o *lifecycle.Object, w *World) bool {
	status := o.Status()
	i := slices.IndexFunc(w.machines, func(m *machine) bool { return m.removed && m.name == status.String("status.machine") })
	if i < 0 || o.Fields.String("spec.restart") != host.RestartNever {
		return false
	}
	return !slices.ContainsFunc(o.Fields.Keys("spec.containers"), func(name string) bool {
		return !slices.Contains(w.machines[i].host.exited, status.String(api.Child("status.containers", name)+".id"))
	})
}

// addresses checks invariant 8: no two pods use the same address, and a converged pod has left
// nothing on other machines.
func (c *checker) addresses() string {
	users, home := map[netip.Addr]string{}, map[string]string{}
	for _, o := range c.w.members()[0].core.List("Pod") {
		if o.Eval.Verdict == lifecycle.Converged {
			home[o.Object.ID] = o.Object.Status().String("status.machine")
		}
	}
	for _, m := range c.w.members() {
		for _, id := range sortedIDs(m.host.nets) {
			a := m.host.nets[id].Address
			if old, taken := users[a]; taken && old != id {
				return fmt.Sprintf("%v is used by the pods %s and %s", a, id, old)
			}
			users[a] = id
			if at, converged := home[id]; converged && at != m.name {
				return fmt.Sprintf("pod %s is converged on %s, and %s keeps a network namespace for it", id, at, m.name)
			}
		}
	}
	return c.aliases()
}

// running counts the pods that run at the end.
func (c *checker) running() {
	for _, m := range c.w.members() {
		for range m.host.pods {
			c.w.sometimes("a pod runs at the end")
		}
	}
}

// figures checks invariant 11 for the data that a core holds at rest. Pods that crash repeatedly
// are never quite at rest.
func (c *checker) figures(m *machine) {
	f := m.core.Figures()
	objects := f["objects"]
	for name, limit := range map[string]int64{"actions": podNames, "pending_writes": 0, "unreadable": 0, "waiting_wakes": 100 + 100*objects, "effects": objects} {
		if f[name] > limit {
			c.w.fail(11, "%s holds %d %s at rest, with %d objects", m.name, f[name], name, objects)
		}
	}
}

// churn checks invariant 11 for the log: a cluster at rest writes nothing.
func (c *checker) churn() {
	if len(c.w.broken) > 0 {
		return // the voters are asked about silent machines again and again
	}
	if slices.ContainsFunc(c.w.members(), func(m *machine) bool { return len(m.host.guards) > 0 }) {
		c.w.runFor(voters.LeaseLength) // a lease that could not be renewed may still end
	}
	for _, o := range c.w.members()[0].core.List("") {
		retried := slices.ContainsFunc(o.Eval.Steps, func(s lifecycle.StepState) bool { return s.State == lifecycle.StateRetrying })
		if o.Eval.Verdict != lifecycle.Converged || retried || crashes(o.Object) {
			return // it is retried now and then, which may affect others
		}
	}
	before, rebuilt := c.total, c.w.figures.Sometimes["a core is rebuilt"]
	c.w.sometimes("everything is at rest")
	c.w.runFor(20 * time.Second)
	if c.total > before && c.w.figures.Sometimes["a core is rebuilt"] > rebuilt {
		c.settle() // a false statement of compaction has taken effect late, so the cluster must come to rest again
	} else if c.total > before {
		c.w.fail(11, "everything was at rest, and %d entries were written", c.total-before)
	}
}
