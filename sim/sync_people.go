package sim

import (
	"cmp"
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// owner is the person who works on a database with synchronous volumes.
type owner struct {
	*pairs
	volumes []string
	onLoss  string
	size    int64
	sync    bool
}

// setUp creates the database before the storm, and schedules the storm's events. Most pairs are in sync by then.
func (p *pairs) setUp() {
	r, w := p.random, p.w
	o := &owner{pairs: p, volumes: []string{"data", "log"}[:1+r.IntN(4)/3], onLoss: pod.LossFailover, size: 1 << 30, sync: r.Chance(0.9)}
	if r.Chance(0.2) {
		o.onLoss = pod.LossWait
	}
	w.runFor(warmUp)
	o.apply(w.machines[0])
	w.runFor(r.Between(0, 15*time.Second))
	w.every(p.weather.strike, r, p.strike)
	w.every(p.weather.edit, r, o.act)
}

var databasePod = api.Key{Kind: "Pod", Namespace: "default", Name: "db"}

func (o *owner) apply(at *machine) {
	f := api.Fields{"spec.containers.app.image": api.Str(specs.ImageGood)}
	for _, name := range o.volumes {
		v := "spec.volumes." + name
		f["spec.containers.app.mounts."+name+".path"] = api.Str("/" + name)
		f[v+".size"], f[v+".copies"], f[v+".sync"], f[v+".onLoss"] = api.Bytes(o.size), "1", api.Bool(o.sync), api.Str(o.onLoss)
	}
	what := fmt.Sprintf("apply %v with sync=%v, onLoss=%s, size=%d", o.volumes, o.sync, o.onLoss, o.size)
	o.w.people.write(at, what, peer.Edit{Kind: peer.EditApply, Key: databasePod, Fields: f})
}

func (o *owner) act() {
	r, w := o.random, o.w
	if len(w.running()) == 0 {
		return
	}
	at, to := random.Pick(r, w.running()), random.Pick(r, w.members())
	all := at.core.Objects("Volume")
	if len(all) == 0 {
		o.apply(at)
		return
	}

	v := volume.Of(random.Pick(r, all))
	switch n := r.IntN(100); {
	case n < 25:
		o.request(at, v, volume.Request{Machine: to.name})
	case n < 45 && v.Home() != "":
		o.switchMachine(at, v.Home(), api.TargetDrained)
	case n < 55:
		o.switchMachine(at, to.name, api.TargetReady)
	case n < 65:
		if data := to.host.volumes.Record(v.Key).Data; len(data) > 0 {
			o.request(at, v, volume.Request{Machine: to.name, From: random.Pick(r, data).Name})
		}
	case n < 75:
		o.size += 1 << 30
		o.apply(at)
	case n < 95:
		o.sync = !o.sync
		o.apply(at)
	default:
		edits := []peer.Edit{{Kind: peer.EditDelete, Key: databasePod}}
		for _, v := range all {
			edits = append(edits, peer.Edit{Kind: peer.EditDelete, Key: v.Key})
		}
		w.people.write(at, "delete the database", edits...)
	}
}

func (p *pairs) switchMachine(at *machine, name, target string) {
	edit := peer.Edit{Kind: peer.EditPatch, Key: machineKey(name), Fields: api.Fields{"lifecycle.target": api.Str(target)}}
	p.w.people.write(at, "switch machine/"+name+" "+target, edit)
}

func (p *pairs) request(at *machine, v volume.State, r volume.Request) {
	for i := range p.images {
		if i.key == v.Key && i.disk.m.name == r.Machine && i.name == r.From {
			i.chosen = cmp.Or(i.State.Disk, i.chosen)
		}
	}
	edit := peer.Edit{Kind: peer.EditPatch, Key: v.Key, Fields: api.Fields{volume.FieldRequest: v.Ask(r)}}
	p.w.people.write(at, fmt.Sprint("request ", v.Key.Name, " ", r), edit)
}

// recover chooses the data that a volume continues from, as a person does whom it has asked.
func (p *pairs) recover(at *machine, v volume.State) {
	var choices []volume.Request
	for _, m := range p.w.members() {
		for _, d := range m.host.volumes.Record(v.Key).Data {
			if d.Role != record.Partial && !m.host.sync.disk.image(v.Key, d.Name).State.CatchingUp {
				choices = append(choices, volume.Request{Machine: m.name, From: d.Name})
			}
		}
	}
	if len(choices) == 0 {
		choices = append(choices, volume.Request{Machine: at.name, From: host.FromEmpty})
	}
	p.request(at, v, random.Pick(p.random, choices))
}
