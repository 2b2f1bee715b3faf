package pod

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

func TestPortsAreAwaitedUntilTheyOpenOrHaveHadTheirTime(t *testing.T) {
	container := api.Fields{"status.containers.app.pid": "7", "status.containers.probed.pid": "8"}
	o := &lifecycle.Object{
		Fields: api.Fields{
			"spec.containers.app.ports.http": "80", "spec.containers.app.ports.admin": "81",
			"spec.containers.probed.ports.db": "82", "spec.containers.probed.probes.readiness.tcp": "82",
		},
		Results: map[string]lifecycle.Result{"container": {Outputs: container}},
	}
	check := func(when, want string) {
		t.Helper()
		if got := fmt.Sprintf("%+v", Opening(o)); got != want {
			t.Errorf("%s: got %s; want %s", when, got, want)
		}
	}
	record := func(age time.Duration, listening ...uint16) {
		w := WatchedPorts(o)
		report, _ := w.Report(listening, w.Started.Add(age))
		o.Results["ready"] = lifecycle.Result{Outputs: codec.Encode(openingOutputs{report})}
	}

	check("on a machine that watches no ports", "{Open:[] Awaited:[] Closed:[]}")
	record(time.Second, 80)
	check("after a second", "{Open:[http] Awaited:[admin] Closed:[]}")
	record(OpeningTime, 80)
	check("in the end", "{Open:[http] Awaited:[] Closed:[admin]}")
	container["status.containers.app.pid"] = "9"
	check("after a restart", "{Open:[] Awaited:[admin http] Closed:[]}")
}
