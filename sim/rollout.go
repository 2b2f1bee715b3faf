package sim

import (
	"fmt"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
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
			return out, children, err
		}
	}
	var err error
	w.kinds[kind.Table.Name], err = registry.Compile(kind)
	return err
}

// rollout checks invariant 12: in the view of the deciding executor, no pod is created beyond the
// surge, and enough pods stay in service.
func (c *checker) rollout(in lifecycle.Inputs, children []lifecycle.Child) {
	f := in.Fields
	replicas, surge, unavailable := f.Int("spec.replicas"), f.Int("spec.surge"), f.Int("spec.unavailable")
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
	if made > 0 {
		c.w.sometimes("a deployment makes a pod")
	}
	if taken > 0 {
		c.w.sometimes("a rollout takes a pod out of service")
	}
	if made > 0 && total+made > replicas+surge {
		c.w.fail(12, "%s makes %d pods of %s beside %d; it is to have %d and a surge of %d", in.Machine, made, in.Key, total, replicas, surge)
	}
	if taken > 0 && serving-taken < replicas-unavailable {
		c.w.fail(12, "%s takes %d of %d serving pods of %s; %d of %d may be missing", in.Machine, taken, serving, in.Key, unavailable, replicas)
	}
}

// available reports whether a pod in this state accepts connections.
func available(state string) bool { return state == "serving" || state == "available" }

// roll makes a person roll a deployment forward or back.
func (p *people) roll() {
	r := p.w.random.damage
	up := p.w.running()
	if len(up) == 0 {
		return
	}
	key := api.Key{Kind: "Deployment", Namespace: "default", Name: "d"}
	f := api.Fields{
		"spec.replicas": api.Int(1 + r.IntN(4)), "lifecycle.percent": api.Int(10 * r.IntN(11)),
		"spec.surge": api.Int(1 + r.IntN(2)), "spec.unavailable": api.Int(r.IntN(2)),
	}
	const app = "spec.containers.app."
	f[app+"image"], f[app+"args"] = api.Str(specs.ImageGood), api.List(fmt.Sprint(r.IntN(4)))
	f[app+"resources.cpu"], f[app+"resources.memory"] = api.CPU(50), api.Bytes(32<<20)
	m := random.Pick(r, up)
	p.last++
	p.waiting[p.last] = asked{m, "roll d", nil}
	p.w.say("user:dora at %s: roll d", m.name)
	m.post(peer.Write{Request: p.last, Author: "user:dora", Message: "roll", Edits: []peer.Edit{{Kind: peer.EditApply, Key: key, Fields: f}}})
}

// rollEvery is how often a deployment is rolled, in a world that has one.
const rollEvery = 3 * time.Second
