// Package specs draws the edits that simulated people make.
package specs

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/random"
)

// Images with special behaviour.
const (
	ImageGood    = "localhost/hello:1"
	ImageMissing = "localhost/missing:1" // no machine and no registry has it
	ImageCrash   = "localhost/crash:1"   // exits soon after each start
)

// Pod returns an edit that states a whole pod. It needs a lease with the given probability.
func Pod(r random.Source, key api.Key, leased float64) peer.Edit {
	image := ImageGood
	switch n := r.IntN(20); n {
	case 0:
		image = ImageMissing
	case 1:
		image = ImageCrash
	}
	argument := r.IntN(1000)
	f := api.Fields{
		"spec.containers.app.image":            api.Str(image),
		"spec.containers.app.args":             api.List(fmt.Sprint(argument)),
		"spec.containers.app.resources.cpu":    api.CPU(50 * (1 + r.Int64N(16))),
		"spec.containers.app.resources.memory": api.Bytes((32 << 20) * (1 + r.Int64N(20))),
		"spec.grace":                           api.Duration(time.Duration(2+r.IntN(8)) * time.Second),
	}
	if argument%8 == 0 { // a few pods compete for a few host ports
		f["spec.containers.app.ports.http"] = api.Int(8080)
		f["spec.containers.app.hostPorts.http"] = api.Int(80 + argument/8%3)
	}
	switch {
	case r.Chance(leased):
		f["spec.onLoss"] = api.Str(pod.LossFailover)
	case r.Chance(0.2):
		f["spec.onLoss"] = api.Str(pod.LossWait)
	}
	if r.Chance(0.2) {
		f["spec.restart"] = api.Str(random.Pick(r, []string{host.RestartNever, host.RestartOnFailure}))
	}
	if r.Chance(0.3) {
		f["spec.containers.side.image"] = api.Str(ImageGood)
	}
	if r.Chance(0.1) {
		f["spec.require.zone"] = api.Str("nowhere")
	}
	return peer.Edit{Kind: peer.EditApply, Key: key, Fields: f}
}

// Patch returns an edit that changes a field or two.
func Patch(r random.Source, key api.Key) peer.Edit {
	e := peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{}}
	switch r.IntN(5) {
	case 0:
		e.Fields["spec.containers.app.args"] = api.List(fmt.Sprint(r.IntN(1000)))
	case 1:
		e.Fields["spec.containers.app.resources.memory"] = api.Bytes((32 << 20) * (1 + r.Int64N(60)))
	case 2:
		e.Fields["spec.labels.tier"] = api.Str(fmt.Sprint(r.IntN(5)))
	case 3:
		e.Unset = []string{"spec.require.zone", "spec.restart"}
	case 4:
		e.Fields["lifecycle.restart"] = api.Int(1 + r.IntN(1000))
	}
	return e
}

// Database returns one of three pods with volumes. Number 1 can fail over, and 2 mounts volumes of the others.
func Database(r random.Source, i int) peer.Edit {
	f := api.Fields{"spec.containers.app.image": api.Str(ImageGood), "spec.containers.app.args": api.List(fmt.Sprint(r.IntN(2))), "spec.grace": `"1s"`}
	for _, name := range []string{"data", "log"}[:1+r.IntN(4)/3] {
		f["spec.containers.app.mounts."+name+".path"] = api.Str("/" + name)
		switch at := "spec.volumes." + name; i {
		case 0:
			f[at+".type"] = `"directory"`
		case 1:
			f[at+".copies"], f[at+".every"], f["spec.onLoss"] = "1", `"5s"`, api.Str(pod.LossFailover)
		default:
			f["spec.containers.app.mounts."+name+".volume"] = api.Str(fmt.Sprintf("db%d-data", r.IntN(2)))
		}
	}
	return peer.Edit{Kind: peer.EditApply, Key: api.Key{Kind: "Pod", Namespace: "default", Name: fmt.Sprint("db", i)}, Fields: f}
}
