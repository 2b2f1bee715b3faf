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
	var report OpeningReport
	var isFinal bool
	record := func(age time.Duration, listening ...uint16) {
		w := WatchedPorts(o)
		report, isFinal = w.Report(report, listening, w.Started.Add(age))
		o.Results["ready"] = lifecycle.Result{Outputs: codec.Encode(openingOutputs{report})}
	}

	check("on a machine that watches no ports", "{Open:[] Awaited:[] Closed:[] Probed:false}")
	record(time.Second, 80)
	check("after a second", "{Open:[http] Awaited:[admin] Closed:[] Probed:true}")
	record(OpeningTime, 80)
	check("after their time", "{Open:[http] Awaited:[] Closed:[admin] Probed:true}")
	if isFinal {
		t.Error("the watch ends although a port may still open")
	}
	record(time.Hour, 81)
	check("when one opens late, and the other pauses", "{Open:[admin http] Awaited:[] Closed:[] Probed:true}")
	container["status.containers.app.pid"] = "9"
	check("after a restart", "{Open:[] Awaited:[admin http] Closed:[] Probed:true}")
}

func TestAnyPortCountsInAReplicaThatDeclaresNone(t *testing.T) {
	const replica = `"deployment/web"`
	for name, tt := range map[string]struct {
		spec api.Fields
		want string
	}{
		"a replica":      {api.Fields{fieldParent: replica}, AnyPort},
		"a single pod":   {api.Fields{}, ""},
		"a job's pod":    {api.Fields{fieldParent: `"job/migrate"`}, ""},
		"beside a probe": {api.Fields{fieldParent: replica, "spec.containers.app.probes.readiness.tcp": "80"}, ""},
		"beside a port":  {api.Fields{fieldParent: replica, "spec.containers.app.ports.http": "80"}, "http"},
		"an unused port": {api.Fields{fieldParent: replica, "spec.containers.app.ports.http": "81"}, ""},
	} {
		running := api.Fields{"status.containers.app.pid": "7", "status.containers.helper.pid": "8"}
		w := WatchedPorts(&lifecycle.Object{Fields: tt.spec, Results: map[string]lifecycle.Result{"container": {Outputs: running}}})
		if got, _ := w.Report(OpeningReport{}, []uint16{80}, w.Started); got.Open != tt.want {
			t.Errorf("%s: %q is open, want %q", name, got.Open, tt.want)
		}
	}
}
