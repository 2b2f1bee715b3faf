package pod

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// servingPod returns a pod that accepts connections, as all machines see it.
func servingPod(t *testing.T, g *lifecycle.Graph) *lifecycle.Object {
	t.Helper()
	o := &lifecycle.Object{
		Key: api.Key{Kind: "Pod", Namespace: "shop", Name: "web"}, ID: "1",
		Fields: effective(api.Fields{
			"spec.containers.app.image":      api.Str("localhost/hello:1"),
			"spec.containers.app.ports.http": "8080",
			"spec.labels.app":                api.Str("web"),
		}),
		Results: map[string]lifecycle.Result{
			"schedule": {Phase: lifecycle.PhaseDone, Executor: "m2", Outputs: api.Fields{"status.machine": api.Str("m1")}},
			"address":  {Phase: lifecycle.PhaseDone, Executor: "m1", Outputs: api.Fields{"status.address": api.Str("fd00::1")}},
			"network":  {Phase: lifecycle.PhaseDone, Executor: "m1"},
			"ready":    {Phase: lifecycle.PhaseDone, Executor: "m1", Outputs: api.Fields{"status.ready": "true"}},
		},
	}
	o.Results["container"] = lifecycle.Result{
		Phase: lifecycle.PhaseDone, Executor: "m1", Reads: g.ReadsHash(o, "container", "m1"),
		Outputs: api.Fields{"status.running": "true"},
	}
	return o
}

// TestAPodLeavesItsServicesBeforeItStops shows that exactly the changes that will stop the
// containers remove a pod from its services.
func TestAPodLeavesItsServicesBeforeItStops(t *testing.T) {
	g, err := lifecycle.NewGraph("Pod", Kind().Targets, Kind().Loops)
	if err != nil {
		t.Fatal(err)
	}
	result := func(step string, change func(*lifecycle.Result)) func(*lifecycle.Object) {
		return func(o *lifecycle.Object) {
			r := o.Results[step]
			change(&r)
			o.Results[step] = r
		}
	}
	stillServes := []string{"it is restarted", "its arguments are edited", "it moves"}
	for _, tt := range []struct {
		name   string
		change func(*lifecycle.Object)
		want   bool
	}{
		{"as it is", func(*lifecycle.Object) {}, true},
		{"a label is edited", func(o *lifecycle.Object) { o.Fields["spec.labels.app"] = api.Str("db") }, true},
		{"it is restarted", func(o *lifecycle.Object) { o.Fields["lifecycle.restart"] = "1" }, false},
		{"its arguments are edited", func(o *lifecycle.Object) { o.Fields["spec.containers.app.args"] = api.List("x") }, false},
		{"it is deleted", func(o *lifecycle.Object) { o.Deleted = true }, false},
		{"it is stopped", func(o *lifecycle.Object) { o.Fields["lifecycle.target"] = api.Str(api.TargetStopped) }, false},
		{"it moves", result("schedule", func(r *lifecycle.Result) { r.Outputs = api.Fields{"status.machine": api.Str("m3")} }), false},
		{"a container ended", result("container", func(r *lifecycle.Result) { r.Phase = lifecycle.PhaseFailed }), false},
		{"it starts again", result("container", func(r *lifecycle.Result) { r.Phase = lifecycle.PhaseStarted }), false},
		{"it is not ready", result("ready", func(r *lifecycle.Result) { r.Outputs = api.Fields{"status.ready": "false"} }), false},
		{"its readiness was another machine's", result("ready", func(r *lifecycle.Result) { r.Executor = "m2" }), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := servingPod(t, g)
			tt.change(o)
			p := Entry(o, g)
			if p.Serving != tt.want {
				t.Errorf("it takes connections: %v, want %v", p.Serving, tt.want)
			}
			if want := slices.Contains(stillServes, tt.name); p.Outdated != want {
				t.Errorf("it is outdated: %v, want %v", p.Outdated, want)
			}
			if p.Address.String() != "fd00::1" || p.Ports["http"] != 8080 {
				t.Errorf("its place is lost: %v", p)
			}
		})
	}
}

// Machines follow pods without their derived fields, but the step container reads one for a sidecar with a probe.
func TestAPodWithAProbedSidecarServes(t *testing.T) {
	g, err := lifecycle.NewGraph("Pod", Kind().Targets, Kind().Loops)
	if err != nil {
		t.Fatal(err)
	}
	o := servingPod(t, g)
	o.Fields = o.Fields.Clone()
	o.Fields["spec.containers.vpn.role"], o.Fields["spec.containers.vpn.probes.readiness.tcp"] = api.Str("sidecar"), "9000"

	o.Derived = deriveFields(o, kindtest.NewCluster())
	started := o.Results["container"]
	started.Reads = g.ReadsHash(o, "container", "m1")
	o.Results["container"], o.Derived = started, nil

	if p := Entry(o, g); !p.Serving || !p.Running || p.Outdated {
		t.Errorf("serving: %v, running: %v, outdated: %v", p.Serving, p.Running, p.Outdated)
	}
	if !Started(o, hashing{graph: g}) {
		t.Error("those that wait for its start would wait for ever")
	}
}

// hashing is a cluster that compares the reads of a step, as the engine does.
type hashing struct {
	anyCluster
	graph *lifecycle.Graph
}

type anyCluster = lifecycle.Cluster // embedded by its own name, it would hide its method Cluster

func (h hashing) Done(o *lifecycle.Object, step string) bool {
	return o.Results[step].Reads == h.graph.ReadsHash(o, step, "m1")
}

func TestAnEntryTellsARestartFromAFailureAndAStop(t *testing.T) {
	g, err := lifecycle.NewGraph("Pod", Kind().Targets, Kind().Loops)
	if err != nil {
		t.Fatal(err)
	}
	result := func(step string, phase lifecycle.Phase) func(*lifecycle.Object) {
		return func(o *lifecycle.Object) { o.Results[step] = lifecycle.Result{Phase: phase, Executor: "m1"} }
	}
	for _, tt := range []struct {
		name         string
		change       func(*lifecycle.Object)
		wanted, down bool
	}{
		{"its containers are replaced", result("container", lifecycle.PhaseStarted), true, false},
		{"it has left its machine", result("container", lifecycle.PhaseUndone), true, false},
		{"it waits for its probes", result("ready", lifecycle.PhaseStarted), true, false},
		{"it has crashed", result("container", lifecycle.PhaseFailed), true, true},
		{"its probe fails", result("ready", lifecycle.PhaseFailed), true, true},
		{"it has ended", result("ready", lifecycle.PhaseDone), true, true},
		{"it is stopped", func(o *lifecycle.Object) { o.Fields["lifecycle.target"] = api.Str(api.TargetStopped) }, false, false},
		{"it is deleted", func(o *lifecycle.Object) { o.Deleted = true }, false, false},
	} {
		o := servingPod(t, g)
		tt.change(o)
		if p := Entry(o, g); p.Wanted != tt.wanted || p.Down != tt.down {
			t.Errorf("%s: wanted is %t and down %t, want %t and %t", tt.name, p.Wanted, p.Down, tt.wanted, tt.down)
		}
	}
}
