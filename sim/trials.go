package sim

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/sim/random"
	"starling.dev/starling/sim/specs"
)

// The readiness probes of the rolled deployment. No program answers the wrong one.
const (
	fieldProbe = "spec.containers.app.probes.readiness.http"
	rightProbe = ":80/ready"
	wrongProbe = ":80/raedy"
)

// trialEvery is how often a revision is tried, in a world with trials. Many trials end in between, and many don't.
const trialEvery = 4 * time.Second

// try makes a person apply a revision that may be bad. Only its spec shows that.
func (p *people) try() {
	r := p.w.random.damage
	up := p.w.running()
	if len(up) == 0 {
		return
	}

	const app = "spec.containers.app."
	shape := p.w.cfg.Seed // the bounds stay, so that one probe may be the only change
	f := api.Fields{
		"spec.replicas": api.Int(1 + int(shape%3)), "spec.surge": api.Int(int(shape / 3 % 3)), "spec.unavailable": api.Int(int(shape / 9 % 2)),
		"spec.rollback": `"5s"`, app + "image": api.Str(specs.ImageGood), app + "args": api.List(fmt.Sprint(r.IntN(2))),
		fieldProbe: api.Str(rightProbe),
	}
	if f["spec.surge"] == "0" {
		f["spec.unavailable"] = api.Int(1 + int(shape/9%2))
	}
	switch r.IntN(8) {
	case 0:
		f[app+"image"] = api.Str(specs.ImageMissing)
	case 1:
		f[app+"resources.cpu"] = api.CPU(1_000_000) // it fits nowhere
	case 2, 3:
		f[fieldProbe] = api.Str(wrongProbe)
	case 4:
		f["spec.replicas"] = api.Int(1 + r.IntN(4))
	}

	m := random.Pick(r, up)
	p.last++
	p.waiting[p.last] = asked{m, "try d", nil}
	p.w.say("user:dora at %s: try d", m.name)
	edit := peer.Edit{Kind: peer.EditApply, Key: rolled, Fields: f}
	m.post(peer.Write{Request: p.last, Author: "user:dora", Message: "try", Edits: []peer.Edit{edit}})
}

// probe reports on the probes of a running container after a while, like the daemon. A wrong probe takes longer to fail.
func (h *simHost) probe(in *instance, c *container) {
	seen, ok := h.m.core.ByID(in.id)
	if !ok || !seen.Fields.Has(fieldProbe) {
		return
	}

	status := api.Fields{"status.containers.app.id": api.Str(c.status.ID), "status.containers.app.pid": api.Int(c.status.PID)}
	health := pod.Health{Generation: pod.Generation(status, "app")}
	delay := 2 * time.Second
	if seen.Fields.String(fieldProbe) == rightProbe {
		health.Ready, health.Passed, delay = true, pod.ProbesID(pod.Probes(seen.Fields, "app")), 200*time.Millisecond
	} else {
		health.Code, health.Message = api.ReadinessFailed, "status 404"
	}

	c.probes++
	watch := c.probes
	h.m.later(delay, func() {
		switch {
		case c.probes != watch || in.containers["app"] != c || c.status.Exited:
		case c.isFrozen: // its probes rest
			h.probe(in, c)
		default:
			h.m.post(engine.Probed{Key: seen.Key, ID: in.id, Container: "app", Health: health})
		}
	})
}
