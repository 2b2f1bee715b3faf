package pod

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// A missing label has one remedy, whatever the label is called.
func TestRemedyForAMissingLabel(t *testing.T) {
	for _, label := range []string{"ssd", "silent", "drained-ok"} {
		p := sched.Place(sched.Need{Require: map[string]string{label: "yes"}}, []sched.Machine{{Name: "m1", Standing: "ready"}})
		if got := makeRoom(p.Refusals).Text; !strings.Contains(got, "peer machine label") || strings.Contains(got, "m1") {
			t.Errorf("label %s: %s", label, got)
		}
	}
}

// Stopping the peer is no remedy, and a new machine would have the same ports.
func TestRemedyDependsOnWhoHasThePort(t *testing.T) {
	spec := api.Fields{"spec.containers.app.ports.p": "80", "spec.containers.app.hostPorts.p": "7946"}
	for by, want := range map[string]string{
		host.ByPeer: "Choose another host port.", host.BySites: "Choose another host port.",
		host.ByTunnel:   "Choose another host port or move the tunnel by adding --wireguard-port=PORT to the flags of `peer install` on m1.",
		"nginx (pid 7)": "Stop the program that uses the port, choose another host port, or add a machine.",
	} {
		listening := lifecycle.Result{Outputs: api.Fields{"status.listening.7946": api.Str(by)}}
		machine := &lifecycle.Object{Results: map[string]lifecycle.Result{"inventory": listening}}
		refusal := sched.Refusal{Machine: "m1", Code: preciseCode(sched.RefusedPort, spec, machine, true)}
		if got := makeRoom([]sched.Refusal{refusal}).Text; got != want {
			t.Errorf("%s: %s", by, got)
		}
	}
}

// The advice follows from the machines' reasons.
func TestMakeRoom(t *testing.T) {
	for _, tt := range []struct {
		codes []sched.Code // of m1, m2 and so on
		want  string
	}{
		{nil, "Add a machine."},
		{[]sched.Code{sched.RefusedCapacity}, "Reduce the requirements, free some capacity, or add a machine."},
		{[]sched.Code{sched.RefusedLabel, refusedDrained},
			"Bring m2 back with `peer machine resume m2`, label another machine with `peer machine label`, or add a machine."},
		{[]sched.Code{sched.RefusedStanding, sched.RefusedFault}, "Check m1 and m2 or add a machine."},
		{[]sched.Code{sched.RefusedPort}, "Choose another host port or add a machine."},
		{[]sched.Code{refusedMemoryCgroup, refusedDrained}, "Bring m2 back with `peer machine resume m2`, remove the memory limit, " +
			"turn the memory cgroup on as `peer doctor` on m1 says, or add a machine."},
	} {
		var refusals []sched.Refusal
		for i, code := range tt.codes {
			refusals = append(refusals, sched.Refusal{Machine: "m" + string(rune('1'+i)), Code: code})
		}
		if got := makeRoom(refusals).Text; got != tt.want {
			t.Errorf("%v:\n got %s\nwant %s", tt.codes, got, tt.want)
		}
	}
}
