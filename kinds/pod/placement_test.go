package pod

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

func TestTheTagsOfPlacementMatchTheTable(t *testing.T) {
	err := errors.Join(
		codec.Check[scheduleReads](table), codec.Check[scheduleOutputs](table, maintenance.FieldParked),
		codec.Check[admitReads](table), codec.Check[admitOutputs](table, admittedApart),
		codec.Check[addressReads](table), codec.Check[addressOutputs](table),
		codec.Check[readyReads](table), codec.Check[readyOutputs](table, fieldPassed, fieldOpening),
		codec.CheckOwned[scheduleOutputs](table, LoopScheduler), codec.CheckOwned[admitOutputs](table, LoopAdmission),
		codec.CheckOwned[addressOutputs](table, LoopAddress), codec.CheckOwned[readyOutputs](table, LoopReadiness),
	)
	if err != nil {
		t.Error(err)
	}

	paths := slices.Concat(codec.Paths[derived](), codec.Paths[addressReads]())
	for _, path := range []string{lifecycle.FieldEnded, volume.DerivedRestore, alias.Rival} {
		if !slices.Contains(paths, path) {
			t.Errorf("no tag has the path %s", path)
		}
	}
}

func TestVolumesDecideWhereAPodMayRun(t *testing.T) {
	at := func(machine string) volumesHome { return volumesHome{Machine: codec.Some(codec.Raw(api.Str(machine)))} }
	for name, tt := range map[string]struct {
		home     volumesHome
		standing string
		want     string // the only machine, or the code of the failure
		stays    bool
	}{
		"no volumes":                     {want: "", stays: true},
		"on its machine":                 {home: at("a"), want: "a", stays: true},
		"on its drained machine":         {home: at("a"), standing: StandingDrained, want: "a", stays: true},
		"on its removed machine":         {home: at("a"), standing: StandingRemoved, want: "a"},
		"on another machine":             {home: at("b"), want: "b"},
		"scattered":                      {home: at(""), want: "a"},
		"scattered, and it has no place": {home: at(""), standing: StandingRemoved, want: api.VolumesElsewhere, stays: true},
		"missing":                        {home: volumesHome{Missing: "it uses volume/data"}, want: api.VolumeMissing},
	} {
		r := placementRequest{Previous: "a"}
		r.Home, r.Standing = tt.home, tt.standing

		got, failure := r.dataMachine()
		if failure != nil {
			got = failure.Code
		}
		if got != tt.want || r.hasItsVolumes() != tt.stays {
			t.Errorf("%s: got %q, has its volumes: %t; want %q, %t", name, got, r.hasItsVolumes(), tt.want, tt.stays)
		}
	}
}

func TestVolumesHaveOneHomeOrNone(t *testing.T) {
	on := func(machine string) (s volume.State) {
		s.Claim.Machine = machine
		return s
	}
	chosen := on("a")
	chosen.Request = volume.Request{Machine: "c", From: host.FromEmpty}

	for want, volumes := range map[string][]volume.State{"a": {on("a"), on("a")}, "": {on("a"), on("b")}, "c": {on("a"), chosen}} {
		if got := commonHome(volumes); got != want {
			t.Errorf("the home is %q, want %q", got, want)
		}
	}
}

func TestAMachineRenewsOnlyAnOldOrDifferentRefusal(t *testing.T) {
	stored := refusal{rev: 3, at: kindtest.Start, reason: "cpu"}.String()
	for name, tt := range map[string]struct {
		next    refusal
		repeats bool
	}{
		"the same":         {refusal{rev: 3, at: kindtest.Start.Add(time.Second), reason: "cpu"}, true},
		"much later":       {refusal{rev: 3, at: kindtest.Start.Add(renewAfter), reason: "cpu"}, false},
		"the clock jumped": {refusal{rev: 3, at: kindtest.Start.Add(-time.Hour), reason: "cpu"}, false},
		"another reason":   {refusal{rev: 3, at: kindtest.Start, reason: "memory"}, false},
		"another revision": {refusal{rev: 4, at: kindtest.Start, reason: "cpu"}, false},
	} {
		if got := tt.next.repeats(stored); got != tt.repeats {
			t.Errorf("%s: repeats is %t, want %t", name, got, tt.repeats)
		}
	}
}

func TestAmountsOfZeroAreWritten(t *testing.T) {
	c := kindtest.NewCluster()
	c.All[0] = kindtest.Machine("a", api.Fields{"spec.reserve.cpu": `"4"`, "spec.reserve.memory": `"8Gi"`})
	reads := deriveFields(podOn("a", "", ""), c)
	if reads["machine.capacity.cpu"] != `"0"` || reads["machine.capacity.memory"] != `"0"` {
		t.Errorf("the derived fields are %v, want a capacity of 0", reads)
	}

	out, err := admit(c, kindtest.Inputs(reads))
	want := api.Fields{"status.admission.machine": `"a"`, "status.admission.cpu": `"0"`, "status.admission.memory": `"0"`}
	if err != nil || !maps.Equal(out, want) {
		t.Errorf("admitted with %v (%v), want %v", out, err, want)
	}
}

func TestRareFieldsAreDerived(t *testing.T) {
	const app = "spec.containers.app."
	for want, spec := range map[string]api.Fields{
		"keepsImageVolumes":      {app + "defaults": api.Str(DefaultsDocker)},
		"sharing":                {app + "mounts.media.share": `"nfs://nas/media"`},
		"unmetDevices":           {app + "devices": api.List("/dev/dri")},
		"probed.app":             {app + "probes.startup.tcp": "80"},
		"awaited.app":            {app + "probes.readiness.tcp": "80", app + "role": api.Str(host.RoleSidecar)},
		"machine.listening.80":   {app + "hostPorts.http": "80"},
		"machine.listening.5000": {FieldPortRanges: api.List("5000-5001")},
	} {
		c, o := clusterWithDevices(), podOn("a", "", "")
		maps.Copy(c.All[0].Results["inventory"].Outputs, api.Fields{"status.listening.80": `"nginx"`, "status.listening.5000": `"turn"`})
		if got := deriveFields(o, c); got.Has(want) {
			t.Errorf("a plain pod has %s: %v", want, got)
		}

		o.Fields = effective(spec)
		if got := deriveFields(o, c); !got.Has(want) {
			t.Errorf("%v lacks %s: %v", spec, want, got)
		}
	}
}
