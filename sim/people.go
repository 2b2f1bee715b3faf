package sim

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// people simulates random people at random machines.
type people struct {
	w       *World
	last    uint64
	waiting map[uint64]asked
	// passwords counts the generated ones, so that they differ without a random source.
	passwords int
}

// asked is a request without an answer yet.
type asked struct {
	m    *machine
	what string
	done func(peer.Answer)
}

func newPeople(w *World) *people { return &people{w: w, waiting: map[uint64]asked{}} }

// podNames is small, so that people often change the same objects.
const podNames = 8

func podKey(i int) api.Key {
	return api.Key{Kind: "Pod", Namespace: "default", Name: fmt.Sprintf("p%d", i)}
}

func machineKey(name string) api.Key { return api.Key{Kind: "Machine", Name: name} }

// begin makes people act while the storm lasts.
func (p *people) begin() { p.w.every(p.w.weather.edit, p.w.random.people, p.act) }

// act is one random action of a person.
func (p *people) act() {
	r := p.w.random.people
	up := p.w.running()
	if len(up) == 0 {
		return
	}
	m, key := random.Pick(r, up), podKey(r.IntN(podNames))
	switch n := r.IntN(100); {
	case n < 30:
		p.write(m, "apply "+key.Name, p.apply(key))
	case n < 50:
		p.write(m, "edit "+key.Name, specs.Patch(r, key))
	case n < 62:
		p.write(m, "delete "+key.Name, peer.Edit{Kind: peer.EditDelete, Key: key})
	case n < 70:
		p.rollback(m, key)
	case n < 76:
		p.stopOrStart(m, key)
	case n < 84:
		p.drainOrResume(m)
	case n < 92:
		p.writeTwo(m)
	default:
		p.killContainer()
	}
}

// write posts a change set and waits for the answer.
func (p *people) write(m *machine, what string, edits ...peer.Edit) {
	p.w.addGraces(edits)
	author := "user:" + random.Pick(p.w.random.people, []string{"alice", "bob", "carol"})
	p.ask(m, what, author, nil, edits)
}

func (p *people) ask(m *machine, what, author string, done func(peer.Answer), edits []peer.Edit) {
	if p.w.weather.aliases {
		addAliases(edits)
	}
	p.last++
	p.waiting[p.last] = asked{m, what, done}
	p.w.figures.Writes++
	p.w.say("%s at %s: %s", author, m.name, what)
	prepared, err := p.prepare(m, edits)
	if err != nil {
		p.answered(m, peer.Answer{Request: p.last, Err: api.Errorf(api.CodeOf(err), "%w", err)})
		return
	}
	m.post(peer.Write{Request: p.last, Author: author, Message: what, Edits: prepared.Edits})
}

// answered handles the answer to a request.
func (p *people) answered(m *machine, a peer.Answer) {
	q, ok := p.waiting[a.Request]
	if !ok {
		return
	}
	delete(p.waiting, a.Request)
	switch {
	case a.Err != nil:
		p.w.sometimes("answer " + a.Err.Code)
		p.w.say("%s answers: %s: %v", m.name, q.what, a.Err)
	case a.Set != "":
		p.w.check.acknowledged(m, a)
		p.w.say("%s answers: %s is done, on %s too", m.name, q.what, orNobody(a.HeldBy))
	}
	if q.done != nil {
		q.done(a)
	}
}

func orNobody(machine string) string {
	if machine == "" {
		return "no other disk"
	}
	return machine
}

// hungUp drops the requests to a machine whose peer has ended. They are never answered.
func (p *people) hungUp(m *machine) {
	for _, id := range slices.Sorted(maps.Keys(p.waiting)) {
		if p.waiting[id].m == m {
			delete(p.waiting, id)
			p.w.sometimes("a crash leaves a person without an answer")
		}
	}
}

func (p *people) apply(key api.Key) peer.Edit {
	return specs.Pod(p.w.random.people, key, p.w.weather.leased)
}

func (p *people) stopOrStart(m *machine, key api.Key) {
	target := random.Pick(p.w.random.people, []string{api.TargetStopped, api.TargetReady})
	p.write(m, "switch "+key.Name+" "+target, peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{"lifecycle.target": api.Str(target)}})
}

func (p *people) drainOrResume(m *machine) {
	r := p.w.random.people
	target := api.TargetReady
	if r.Chance(0.4) {
		target = api.TargetDrained
	}
	which := random.Pick(r, p.w.members())
	p.write(m, "switch machine/"+which.name+" "+target, peer.Edit{
		Kind: peer.EditPatch, Key: machineKey(which.name), Fields: api.Fields{"lifecycle.target": api.Str(target)},
	})
}

// writeTwo writes one change set for two objects.
func (p *people) writeTwo(m *machine) {
	a := p.w.random.people.IntN(podNames)
	b := (a + 1) % podNames
	p.write(m, fmt.Sprintf("apply p%d and p%d", a, b), p.apply(podKey(a)), p.apply(podKey(b)))
}

// rollback writes an older spec again, and checks that the result is exactly this spec.
func (p *people) rollback(m *machine, key api.Key) {
	incarnations := m.core.Incarnations(key)
	if len(incarnations) == 0 {
		return
	}
	o := incarnations[len(incarnations)-1]
	var revs []crdt.ID
	for _, rev := range o.Revs() {
		if rev.IsRev && rev.Refused == "" {
			revs = append(revs, rev.Change)
		}
	}
	if len(revs) == 0 {
		return
	}
	spec, err := o.SpecAt(random.Pick(p.w.random.people, revs))
	if err != nil {
		p.w.fail(9, "%s: %v", key, err)
		return
	}
	edit := peer.Edit{Kind: peer.EditApply, Key: key, Fields: spec}
	p.ask(m, "roll back "+key.Name, "user:alice", func(a peer.Answer) { p.w.check.rolledBack(m, key, a, spec) }, []peer.Edit{edit})
}

// killContainer ends a random container.
func (p *people) killContainer() {
	r := p.w.random.people
	m := random.Pick(r, p.w.members())
	if len(m.host.pods) == 0 {
		return
	}
	in := m.host.pods[random.Pick(r, sortedIDs(m.host.pods))]
	if len(in.containers) == 0 {
		return
	}
	p.w.say("somebody kills a container of %s on %s", in.name, m.name)
	m.host.exit(in, in.containers[random.Pick(r, sortedIDs(in.containers))], 137)
}
