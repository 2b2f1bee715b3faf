package pod

import (
	"maps"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// podOn returns a pod that is placed on a machine and has an address. If connected is not empty,
// that machine has set up its network.
func podOn(machine, address, connected string) *lifecycle.Object {
	o := &lifecycle.Object{
		Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web"}, ID: "id", Fields: effective(api.Fields{}),
		Results: map[string]lifecycle.Result{
			"schedule": {Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.machine": api.Str(machine)}},
			"address":  {Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.address": api.Str(address)}},
		},
	}
	if connected != "" {
		o.Results["network"] = lifecycle.Result{Phase: lifecycle.PhaseDone, Executor: connected}
	}
	return o
}

func TestDerive(t *testing.T) {
	c := kindtest.NewCluster()
	c.All[0] = kindtest.Machine("a", api.Fields{"spec.reserve.cpu": `"1"`, "spec.reserve.memory": `"1Gi"`})
	want := api.Fields{"machine.standing": `"good"`, "machine.prefix": `"fd00::a:0:0/96"`, "machine.capacity.cpu": `"3"`, "machine.capacity.memory": `"7Gi"`}
	if got := deriveFields(podOn("a", "fd00::a:0:1", ""), c); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	unplaced := &lifecycle.Object{Fields: api.Fields{}}
	if got := deriveFields(unplaced, c); len(got) != 0 {
		t.Errorf("a pod without a machine reads %v of one", got)
	}
}

// Otherwise the step container would look outdated to all that see the pod without its derived fields.
func TestThoseWithoutDerivedFieldsAwaitTheSameSidecars(t *testing.T) {
	for _, name := range []string{"proxy", "probes"} {
		o, at := podOn("a", "fd00::a:0:1", ""), containerPath(name)
		o.Fields = effective(api.Fields{at + ".role": `"sidecar"`, at + ".probes.readiness.tcp": "80"})

		got, want := withAwaited(o).Derived.Keys("awaited"), deriveFields(o, kindtest.NewCluster()).Keys("awaited")
		if !slices.Equal(got, want) || (name == "proxy" && len(got) == 0) {
			t.Errorf("with a sidecar %s, they await %q, and the engine %q", name, got, want)
		}
	}
}

// A machine is silent only after the pod's grace, if the voters agree, and only for a pod that may
// be replaced.
func TestStanding(t *testing.T) {
	silent := lifecycle.Member{Since: kindtest.Start, Silent: true}
	unsure := lifecycle.Member{Since: kindtest.Start}
	for _, tt := range []struct {
		name   string
		member lifecycle.Member
		fields api.Fields
		target string
		after  time.Duration
		want   string
		asks   bool
		wakes  bool
	}{
		{name: "alive", member: lifecycle.Member{Alive: true}, want: StandingGood},
		{name: "drained", member: lifecycle.Member{Alive: true}, target: `"drained"`, want: StandingDrained},
		{name: "removed", member: lifecycle.Member{Alive: true, Removed: true}, want: StandingRemoved},
		{name: "silent within the grace", member: silent, after: 29 * time.Second, want: StandingGood, wakes: true},
		{name: "silent after the grace, voters not asked yet", member: unsure, after: 30 * time.Second, want: StandingGood, asks: true},
		{name: "silent after the grace", member: silent, after: 30 * time.Second, want: StandingSilent},
		{name: "a longer grace", member: silent, fields: api.Fields{"spec.grace": `"1h"`}, after: time.Minute, want: StandingGood, wakes: true},
		{name: "waits", member: silent, fields: api.Fields{"spec.onLoss": `"wait"`}, after: time.Hour, want: StandingGood},
		{name: "failover", member: silent, fields: api.Fields{"spec.onLoss": `"failover"`}, after: time.Hour, want: StandingSilent},
		{name: "failover, with volumes", member: silent, fields: api.Fields{"spec.onLoss": `"failover"`, "spec.volumes.data.type": `"directory"`}, after: time.Hour, want: StandingGood},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := kindtest.NewCluster()
			c.Time, c.Dead["a"] = kindtest.Start.Add(tt.after), tt.member
			if tt.target != "" {
				c.All[0] = kindtest.Machine("a", api.Fields{"lifecycle.target": tt.target})
			}
			o := podOn("a", "fd00::a:0:1", "")
			o.Fields = effective(tt.fields)
			if got := machineStanding(o, "a", c); got != tt.want || (len(c.Asked) > 0) != tt.asks || (len(c.Wakes) > 0) != tt.wakes {
				t.Errorf("got %s, asks %v, wakes %v; want %s, %v, %v", got, c.Asked, c.Wakes, tt.want, tt.asks, tt.wakes)
			}
		})
	}
}

func effective(f api.Fields) api.Fields { return api.NewCatalog(nil, table).Effective("Pod", f) }
