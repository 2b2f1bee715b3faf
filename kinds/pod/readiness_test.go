package pod

import (
	"errors"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// probing is a cluster whose machine has reports of probes, by container.
type probing struct {
	lifecycle.View
	reports map[string]Health
}

func (p probing) Health(_, container string) (Health, bool) {
	health, ok := p.reports[container]
	return health, ok
}

func TestReadiness(t *testing.T) {
	const waits = "the probes of container app have not passed yet"
	var (
		running = api.Fields{"status.running": "true"}
		probed  = api.Fields{"status.running": "true", "probed.app": `"run 2"`}
		sidecar = api.Fields{"spec.containers.app.role": `"sidecar"`, "probed.app": `"run 2"`}
		crashed = api.Fields{"status.containers.main.exit": "3"}
		passes  = Health{Generation: "run 2", Report: Report{Ready: true}}
	)
	with := func(f api.Fields, path, value string) api.Fields {
		f = f.Clone()
		f[path] = value
		return f
	}

	for name, tt := range map[string]struct {
		reads  api.Fields
		report Health
		want   string // "ready", "ended", or a part of the reason
	}{
		"no probes":           {reads: running, want: "ready"},
		"its machine stops":   {reads: with(running, "machine.shutdown", "true"), want: "a is shutting down"},
		"the probes pass":     {probed, passes, "ready"},
		"an older run passed": {probed, Health{Generation: "run 1", Report: passes.Report}, waits},
		"undecided":           {probed, Health{Generation: "run 2", Undecided: time.Minute}, waits},
		"a probe fails":       {probed, Health{Generation: "run 2", Report: Report{Message: "status 500"}}, "status 500"},
		"a final crash":       {reads: crashed, want: "container main exited with code 3"},
		"crashed in a job":    {reads: with(crashed, FieldTicket, `"1"`), want: "ended"},
		"a sidecar starts":    {reads: sidecar, want: waits},
		"an init runs":        {with(sidecar, "spec.containers.setup.role", `"init"`), passes, "init container setup has not ended"},
		"after the sidecars":  {sidecar, passes, "about to start"},
		"main has succeeded":  {with(sidecar, "status.containers.main.exit", "0"), passes, "ended"},
	} {
		out, err := ready(probing{kindtest.NewCluster(), map[string]Health{"app": tt.report}}, kindtest.Inputs(tt.reads))
		if failure, ok := errors.AsType[*lifecycle.Error](err); ok {
			out = failure.Outputs
		}

		got := "ended"
		if err != nil {
			got = err.Error()
		} else if out.Bool("status.ready") {
			got = "ready"
		}
		if !strings.Contains(got, tt.want) || out["status.ready"] != api.Bool(tt.want == "ready") {
			t.Errorf("%s: got %q with %v, want %q", name, got, out, tt.want)
		}
	}
}
