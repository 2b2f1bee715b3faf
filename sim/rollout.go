package sim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// watchRolls makes the checker see every decision about a Deployment's pods.
func (w *World) watchRolls() error {
	kind := deployment.Kind()
	for i, step := range kind.Loops[0].Steps { // those that create pods
		decide := step.Manage
		kind.Loops[0].Steps[i].Manage = func(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
			out, children, err := decide(v, in)
			w.check.rollout(in, children)
			trialChecker{w}.decision(in, children)
			moveChecker{w}.turns(v.Now(), in, out, children)
			return out, children, err
		}
	}
	derive := kind.Derive
	kind.Derive = func(o *lifecycle.Object, v lifecycle.Cluster) api.Fields {
		return derive(o, watchedCluster{v, w.check})
	}
	var err error
	w.kinds[kind.Table.Name], err = registry.Compile(kind)
	if err != nil {
		return err
	}
	w.kinds["Pod"], err = registry.Compile(moveChecker{w}.watch(pod.Kind()))
	return err
}

// rollout checks invariant 12: in the view of the deciding executor, no pod is created beyond the
// surge, and enough pods stay in service.
func (c *checker) rollout(in lifecycle.Inputs, children []lifecycle.Child) {
	f := in.Fields
	replicas, surge, unavailable := f.Int("spec.replicas"), f.Int("spec.surge"), f.Int("spec.unavailable")
	if f.Bool("spec.perMachine") {
		replicas, surge = f.Int("machines.count"), 0
	}
	if f.Has(fieldNoSpare) || keepsData(f, f) || keepsData(f, f.Sub("revisions.before")) { // the plan says so
		surge, unavailable = 0, max(unavailable, 1)
	}
	total, serving := int64(0), int64(0)
	state := map[int]string{}
	for _, slot := range f.Keys("children") {
		n, _ := strconv.Atoi(slot)
		state[n] = f.String("children." + slot + ".state")
		total++
		if available(state[n]) {
			serving++
		}
	}
	made, taken := int64(0), int64(0)
	for _, ch := range children {
		switch was, exists := state[ch.Slot]; {
		case !exists && !ch.Delete:
			made++
		case available(was) && (ch.Delete || ch.Fields != nil):
			taken++
		}
	}
	if f.Has(volume.DerivedRestore) { // a person has asked for all pods to stop
		if made > 0 {
			c.w.fail(12, "%s makes %d pods of %s while its data is being restored", in.Machine, made, in.Key)
		}
		return
	}
	if made > 0 {
		c.w.sometimes("a deployment makes a pod")
	}
	if taken > 0 {
		c.w.sometimes("a rollout takes a pod out of service")
	}
	if made > 0 && total+made > replicas+surge {
		c.w.fail(12, "%s makes %d pods of %s beside %d; it is to have %d and a surge of %d", in.Machine, made, in.Key, total, replicas, surge)
	}
	takesReplica := func(ch lifecycle.Child) bool {
		return int64(ch.Slot) < replicas && (ch.Delete || available(state[ch.Slot]))
	}
	if !slices.ContainsFunc(children, takesReplica) {
		serving += awaitingRoom(f, replicas) // only an additional pod may make room for them
	}
	if taken > 0 && serving-taken < replicas-unavailable {
		c.w.fail(12, "%s takes %d of %d serving pods of %s; %d of %d may be missing", in.Machine, taken, serving, in.Key, unavailable, replicas)
	}
}

// keepsData reports whether a template of a deployment has volumes that an additional pod would lack, or must not write to.
func keepsData(of, template api.Fields) bool {
	return len(template.Keys("spec.volumes")) > 0 || pod.HasVolumes(template) && !of.Bool("spec.shareVolumes")
}

// awaitingRoom counts the replicas that serve with their earlier spec, because they must move and have no room.
func awaitingRoom(f api.Fields, replicas int64) (n int64) {
	for slot := range replicas {
		p := f.Sub("children." + api.Int(slot))
		if p.Has("turn") && p.Has("blocked") && p.Has("inService") && !available(p.String("state")) {
			n++
		}
	}
	return n
}

// available reports whether a pod in this state accepts connections.
func available(state string) bool { return state == "serving" || state == "available" }

// watchedCluster shows the checker the states of the pods that a deployment reads.
type watchedCluster struct {
	unwatched
	check *checker
}

// unwatched gives the embedded field another name than its method Cluster.
type unwatched = lifecycle.Cluster

// Children implements [lifecycle.Cluster].
func (v watchedCluster) Children(parent *lifecycle.Object, loop string) []lifecycle.ChildState {
	children := v.unwatched.Children(parent, loop)
	for _, c := range children {
		if r := c.Object.Results["container"]; available(c.String()) {
			v.check.counted[[2]string{r.Executor, r.Outputs.String("status.containers.app.id")}] = editsOf(c.Object)
		}
	}
	return children
}

// editsSeen identifies the edits of a pod. Those of its lifecycle, such as a restart, change only the fields.
type editsSeen struct {
	heads  uint64
	fields api.Fields
	// leased counts its volumes with a lease. A person who turns their failover on or off restarts all pods, and the plan says so.
	leased int
}

func editsOf(o *lifecycle.Object) editsSeen {
	return editsSeen{o.Heads, o.Fields, len(o.Results["storage"].Outputs.Keys("status.leases"))}
}

// replaced checks the other half of invariant 12: a pod that counts as available stays so until its next edit.
func (c *checker) replaced(m *machine, in *instance, old *container) {
	then, counted := c.counted[[2]string{m.name, old.status.ID}]
	if !counted || m.core == nil || c.w.ranks.stolen[m] {
		return
	}
	o, known := m.core.ByID(in.id)
	if known && o.Heads == then.heads && maps.Equal(o.Fields, then.fields) && editsOf(o).leased == then.leased {
		c.w.fail(12, "%s restarts %s for revision %d, with which the rollout has counted it as available", m.name, in.name, o.Rev)
	}
}

// builtTag moves like movingTag. Its digests are well-formed, so that specs can have them.
const builtTag = "localhost/built:1"

// followedTag is like builtTag, in a registry.
const followedTag = "registry.example/web:1"

// digestOf returns the image that a tag means now.
func (w *World) digestOf(ref string) string {
	switch ref {
	case movingTag:
		return fmt.Sprint("sha256:push", w.pushes)
	case builtTag, followedTag:
		return fmt.Sprintf("sha256:%064x", w.pushes)
	}
	return "sha256:" + ref
}

// movingTag is the image of the rolled deployment, if its changes are indirect.
const movingTag = "localhost/hello:latest"

// indirect makes a change of the deployment reach its containers only through a tag or a config. It returns the edit of
// the config.
func (p *people) indirect(f api.Fields) peer.Edit {
	r := p.w.random.hardship
	if r.Chance(0.5) {
		p.w.pushes++
	}
	f["spec.containers.app.image"], f["spec.containers.app.refresh"] = api.Str(movingTag), api.Str(fmt.Sprint(p.w.pushes/2))
	f["spec.containers.app.env.LEVEL"] = api.Str("${config/d:level}")
	if r.Chance(0.8) {
		delete(f, "spec.containers.app.args")
	}

	key := api.Key{Kind: "Config", Namespace: "default", Name: "d"}
	return peer.Edit{Kind: peer.EditApply, Key: key, Fields: api.Fields{"spec.values.level": api.Str(fmt.Sprint(r.IntN(5) / 4))}}
}

// rolled is the deployment that people roll.
var rolled = api.Key{Kind: "Deployment", Namespace: "default", Name: "d"}

// roll makes a person roll a deployment forward or back.
func (p *people) roll() {
	r := p.w.random.damage
	up := p.w.running()
	if len(up) == 0 {
		return
	}
	f := api.Fields{
		"spec.replicas": api.Int(1 + r.IntN(4)), "lifecycle.percent": api.Int(10 * r.IntN(11)),
		"spec.surge": api.Int(1 + r.IntN(2)), "spec.unavailable": api.Int(r.IntN(2)),
	}
	const app = "spec.containers.app."
	f[app+"image"], f[app+"args"] = api.Str(specs.ImageGood), api.List(fmt.Sprint(r.IntN(4)))
	f[app+"resources.cpu"], f[app+"resources.memory"] = api.CPU(50), api.Bytes(32<<20)
	edits := []peer.Edit{{Kind: peer.EditApply, Key: rolled, Fields: f}}
	if p.w.weather.indirect {
		edits = append(edits, p.indirect(f))
	}
	m := random.Pick(r, up)
	p.last++
	p.waiting[p.last] = asked{m, "roll d", nil}
	p.w.say("user:dora at %s: roll d", m.name)
	m.post(peer.Write{Request: p.last, Author: "user:dora", Message: "roll", Edits: edits})
}

// rollEvery is how often a deployment is rolled, in a world that has one.
const rollEvery = 3 * time.Second
