package pod

import (
	"maps"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

// portFields request port 80 of the machine.
var portFields = api.Fields{"spec.containers.app.ports.http": "8080", "spec.containers.app.hostPorts.http": "80"}

func TestScheduleSaysWhyNoMachineFits(t *testing.T) {
	ssd := kindtest.Machine("a", api.Fields{`spec.labels."example.com/disk"`: `"ssd"`, "spec.labels.zone": `"north"`})
	tests := []struct {
		name    string
		fields  api.Fields
		change  func(*kindtest.Cluster)
		machine string
		code    string
		message string
	}{
		{name: "fits", machine: "a or b"},
		{name: "no machine", change: func(c *kindtest.Cluster) { c.All = nil }, code: api.NoMachineFits, message: "the cluster has no machines yet"},
		{
			name: "memory", fields: api.Fields{"spec.containers.app.resources.memory": `"9Gi"`}, code: api.NoMachineFits,
			message: "no machine fits: a memory: needs 9Gi, has 8Gi free of 8Gi; b memory: needs 9Gi, has 8Gi free of 8Gi",
		},
		{
			name: "what is reserved counts", fields: api.Fields{"spec.containers.app.resources.cpu": `"1"`, "spec.containers.log.resources.cpu": `"1"`}, machine: "b",
			change: func(c *kindtest.Cluster) { c.Reservations["a"] = lifecycle.Reservation{CPU: 2500} },
		},
		{name: "a label whose name holds dots", fields: api.Fields{`spec.require."example.com/disk"`: `"ssd"`}, change: func(c *kindtest.Cluster) { c.All[0] = ssd }, machine: "a"},
		{
			name: "a label that no machine has", fields: api.Fields{"spec.require.zone": `"nord"`}, change: func(c *kindtest.Cluster) { c.All[0] = ssd }, code: api.LabelMissing,
			message: "no machine has the label zone=nord; the nearest that exists is zone=north",
		},
		{name: "a label far from all", fields: api.Fields{"spec.require.gpu": `"yes"`}, code: api.LabelMissing, message: "no machine has the label gpu=yes; add it with `peer machine label NAME gpu=yes`"},
		{
			name: "states", code: api.NoMachineFits, message: "no machine fits: a is silent; b is drained",
			change: func(c *kindtest.Cluster) {
				c.Dead["a"] = lifecycle.Member{}
				c.All[1] = kindtest.Machine("b", api.Fields{"lifecycle.target": `"drained"`})
			},
		},
		{name: "a machine that was removed counts for nothing", machine: "b", change: func(c *kindtest.Cluster) { c.Dead["a"] = lifecycle.Member{Alive: true, Removed: true} }},
		{
			name: "a host port is taken", machine: "b", fields: portFields,
			change: func(c *kindtest.Cluster) { c.Reservations["a"] = lifecycle.Reservation{Ports: map[uint16]int{80: 1}} },
		},
		{
			name: "a host port is taken everywhere", code: api.NoMachineFits,
			fields:  api.Fields{"spec.containers.app.ports.http": "8080", "spec.containers.app.hostPorts.http": "80"},
			message: "no machine fits: a host port 80 is taken by another pod; b port 80 is in use on the host by nginx (pid 7)",
			change: func(c *kindtest.Cluster) {
				c.Reservations["a"] = lifecycle.Reservation{Ports: map[uint16]int{80: 1, 81: 1}}
				c.All[1].Results["inventory"].Outputs["status.listening.80"] = api.Str("nginx (pid 7)")
			},
		},
		{name: "kept for the machine itself", machine: "b", fields: api.Fields{"spec.containers.app.resources.cpu": `"3"`}, change: func(c *kindtest.Cluster) {
			c.All[0] = kindtest.Machine("a", api.Fields{"spec.reserve.cpu": `"2"`})
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := kindtest.NewCluster()
			if tt.change != nil {
				tt.change(c)
			}
			out, err := schedule(c, kindtest.Inputs(tt.fields))
			if tt.code == "" {
				if got := out.String("status.machine"); err != nil || got == "" || !strings.Contains(tt.machine, got) {
					t.Fatalf("placed on %q (%v), want %s", got, err, tt.machine)
				}
				return
			}
			if e := kindtest.Failure(t, err); e.Code != tt.code || e.Message != tt.message || !e.Wait {
				t.Errorf("got %s, wait %v: %s\nwant %s: %s", e.Code, e.Wait, e.Message, tt.code, tt.message)
			}
		})
	}
}

// A pod stays on its machine as long as it fits there. It also stays if it fits nowhere.
func TestScheduleKeepsThePlace(t *testing.T) {
	for _, home := range []string{"a", "b"} {
		in := kindtest.Inputs(api.Fields{"machine.standing": api.Str(StandingGood)})
		in.Previous["status.machine"] = api.Str(home)
		if out, err := schedule(kindtest.NewCluster(), in); err != nil || out.String("status.machine") != home {
			t.Errorf("it was on %s, and goes to %v (%v)", home, out, err)
		}
		in.Fields["spec.containers.app.resources.cpu"] = `"9"`
		_, err := schedule(kindtest.NewCluster(), in)
		if e := kindtest.Failure(t, err); e.Outputs.String("status.machine") != home || len(e.Outputs.Keys("status.refused")) != 2 {
			t.Errorf("it fits nowhere, was on %s, and the outputs are %v", home, e.Outputs)
		}
	}
}

// A pod on a drained machine stays until another machine has room. It does not stay on a machine
// that is silent or removed.
func TestScheduleOfAPodThatFitsNowhereElse(t *testing.T) {
	for standing, want := range map[string]string{StandingDrained: "a", StandingSilent: "", StandingRemoved: ""} {
		in := kindtest.Inputs(api.Fields{"machine.standing": api.Str(standing), "spec.containers.app.resources.cpu": `"9"`})
		in.Previous["status.machine"] = `"a"`
		_, err := schedule(kindtest.NewCluster(), in)
		if e := kindtest.Failure(t, err); e.Outputs.String("status.machine") != want {
			t.Errorf("its machine is %s, and it is on %q, want %q", standing, e.Outputs.String("status.machine"), want)
		}
	}
}

func TestScheduleLeavesABadMachine(t *testing.T) {
	for _, standing := range []string{StandingDrained, StandingSilent, StandingRemoved} {
		in := kindtest.Inputs(api.Fields{"machine.standing": api.Str(standing)})
		in.Previous["status.machine"] = `"a"`
		if out, err := schedule(kindtest.NewCluster(), in); err != nil || out.String("status.machine") != "b" {
			t.Errorf("its machine is %s, and it goes to %v (%v)", standing, out, err)
		}
	}
}

// If a machine refused the pod because a program used its port, it is available again as soon as
// the program ends.
func TestScheduleForgetsARefusalForAPortThatIsFree(t *testing.T) {
	c := kindtest.NewCluster()
	c.All = c.All[:1]
	said := refusal{rev: 3, at: kindtest.Start, reason: "in any words", listener: true}.String()
	fields := api.Fields{"status.refusals.a": api.Str(said)}
	maps.Copy(fields, portFields)
	program := c.All[0].Results["inventory"].Outputs
	program["status.listening.80"] = api.Str("nginx (pid 7)")
	if _, err := schedule(c, kindtest.Inputs(fields)); err == nil {
		t.Error("a pod is placed where a program has its port")
	}
	delete(program, "status.listening.80")
	if out, err := schedule(c, kindtest.Inputs(fields)); err != nil || out.String("status.machine") != "a" {
		t.Errorf("the program has ended: %v, %v", out, err)
	}
}

// The scheduler avoids a machine that refused the pod for a while, but only for the same revision.
func TestScheduleHeedsRefusals(t *testing.T) {
	said := refusal{rev: 3, at: kindtest.Start, reason: "refused: memory"}.String()
	for _, tt := range []struct {
		name string
		rev  uint64
		at   time.Duration
		want string
	}{
		{"now", 3, time.Second, "b"},
		{"when the scheduler has had to wait", 3, time.Minute, "b"},
		{"after its time", 3, standingTTL, "a"},
		{"by a clock that was ahead", 3, -time.Hour, "a"},
		{"in the next rev", 4, time.Second, "a"},
	} {
		c := kindtest.NewCluster()
		c.Time = kindtest.Start.Add(tt.at)
		in := kindtest.Inputs(api.Fields{"status.refusals.a": api.Str(said)})
		in.Rev, in.Previous["status.machine"] = tt.rev, `"a"`
		c.All = append(c.All, refusedBy("a", in))
		if out, err := schedule(c, in); err != nil || out.String("status.machine") != tt.want {
			t.Errorf("%s: placed by %v (%v), want %s", tt.name, out, err, tt.want)
		}
	}
}

func refusedBy(machine string, in lifecycle.Inputs) *lifecycle.Object {
	return &lifecycle.Object{Key: in.Key, Results: map[string]lifecycle.Result{"admit": {Phase: lifecycle.PhaseFailed, Executor: machine}}}
}

func TestAPodMaySoonReturnToAMachineThatRefusedIt(t *testing.T) {
	said := api.Str(refusal{rev: 3, at: kindtest.Start, reason: "refused: memory"}.String())
	c, in := kindtest.NewCluster(), kindtest.Inputs(api.Fields{"status.refusals.a": said, "status.refusals.b": said})
	c.Time, in.Previous["status.machine"] = kindtest.Start.Add(refusalTTL), `"a"`
	c.All = append(c.All, refusedBy("a", in))
	if out, err := schedule(c, in); err != nil || out.String("status.machine") != "b" {
		t.Errorf("placed by %v (%v)", out, err)
	}
}

func TestRefusalsReadBack(t *testing.T) {
	r := refusal{rev: 12, at: kindtest.Start, reason: "refused: cpu: needs 2, has 1 free of 4"}
	if got, ok := parseRefusal(r.String()); !ok || got != r {
		t.Errorf("%q read as %+v, %v", r, got, ok)
	}
	for _, bad := range []string{"", "refused", "rev x at y: z", "rev 1 at yesterday: z", "rev 1: z", "rev -1 at 2026-01-01T00:00:00Z: z"} {
		if got, ok := parseRefusal(bad); ok {
			t.Errorf("%q read as %+v", bad, got)
		}
	}
}

// The machine makes the final decision from its own reservations, not from the view of others.
func TestAdmit(t *testing.T) {
	c := kindtest.NewCluster()
	c.Promised = lifecycle.Reservation{CPU: 3000, Memory: 7 << 30}
	fields := api.Fields{
		"machine.capacity.cpu": `"4"`, "machine.capacity.memory": `"8Gi"`,
		"spec.containers.app.resources.cpu": `"500m"`, "spec.containers.app.resources.memory": `"512Mi"`,
		"spec.containers.log.resources.cpu": `"500m"`, "spec.containers.log.resources.memory": `"512Mi"`,
	}
	in := kindtest.Inputs(fields)
	in.Previous["status.refusals.b"] = api.Str(refusal{rev: 3, at: kindtest.Start, reason: "refused: cpu"}.String())
	in.Previous["status.refusals.c"] = api.Str(refusal{rev: 2, at: kindtest.Start, reason: "refused: cpu"}.String())
	out, err := admit(c, in)
	want := lifecycle.Outputs{
		"status.admission.machine": `"a"`, "status.admission.cpu": `"1"`, "status.admission.memory": `"1Gi"`,
		"status.refusals.b": in.Previous["status.refusals.b"],
	}
	if err != nil || !maps.Equal(out, want) {
		t.Fatalf("got %v (%v), want %v: it fits exactly, and only this rev's refusals stay", out, err, want)
	}
	c.Promised.Memory++
	_, err = admit(c, in)
	e := kindtest.Failure(t, err)
	if e.Code != api.Refused || !e.Wait || e.Message != "a refused: memory: needs 1Gi, has 1023Mi free of 8Gi" {
		t.Errorf("got %s: %s", e.Code, e.Message)
	}
	if r, ok := parseRefusal(e.Outputs.String("status.refusals.a")); !ok || r.rev != 3 || len(e.Outputs) != 2 {
		t.Errorf("fed back: %v", e.Outputs)
	}
}

// A host port is admitted only once, whatever the scheduler has decided.
func TestAdmitHostPorts(t *testing.T) {
	c := kindtest.NewCluster()
	c.Promised = lifecycle.Reservation{Ports: map[uint16]int{80: 1}}
	_, err := admit(c, kindtest.Inputs(portFields))
	if e := kindtest.Failure(t, err); e.Code != api.Refused || e.Message != "a refused: host port 80 is taken by another pod" {
		t.Errorf("got %s: %s", e.Code, e.Message)
	}
	if _, err := admit(c, kindtest.Inputs(api.Fields{"spec.containers.app.ports.http": "8080", "spec.containers.app.hostPorts.http": "81"})); err != nil {
		t.Errorf("another port: %v", err)
	}
}

func TestDraw(t *testing.T) {
	c := kindtest.NewCluster()
	_, err := assignAddresses(c, kindtest.Inputs(api.Fields{}))
	if e := kindtest.Failure(t, err); !e.Wait || !strings.Contains(e.Message, "a has no prefix for pods yet") {
		t.Errorf("without a prefix: %v", e)
	}
	in := kindtest.Inputs(api.Fields{"machine.prefix": `"fd00::a:0:0/96"`})
	seen := map[string]bool{}
	for range 100 {
		out, err := assignAddresses(c, in)
		if err != nil || !strings.HasPrefix(out.String("status.address"), "fd00::a:") {
			t.Fatalf("drew %v (%v)", out, err)
		}
		seen[out["status.address"]] = true
	}
	if len(seen) < 99 {
		t.Errorf("100 draws gave %d addresses", len(seen))
	}
	in.Previous["status.address"] = `"fd00::b:0:7"`
	if out, err := assignAddresses(c, in); err != nil || out["status.address"] != `"fd00::b:0:7"` {
		t.Errorf("a pod that moved drew %v (%v), want its address for life", out, err)
	}
	// On a LAN the pod also keeps its address, until the LAN has another prefix.
	in.Fields["machine.prefix"], in.Previous["status.address"] = `"2001:db8:1:2::/64"`, `"2001:db8:1:2:3:4:5:6"`
	if out, err := assignAddresses(c, in); err != nil || out["status.address"] != `"2001:db8:1:2:3:4:5:6"` {
		t.Errorf("on the same LAN: drew %v (%v)", out, err)
	}
	in.Fields["machine.prefix"] = `"2001:db8:9:9::/64"`
	if out, err := assignAddresses(c, in); err != nil || !strings.HasPrefix(out.String("status.address"), "2001:db8:9:9:") {
		t.Errorf("on a renumbered LAN: drew %v (%v)", out, err)
	}
}

// In mode cloud a pod has the address that the loop cloud assigns, whatever it had before.
func TestDelegatedAddress(t *testing.T) {
	c := kindtest.NewCluster()
	for given, want := range map[string]string{
		"2001:db8::5": "", "": "no loop called cloud", "10.0.0.1": "not an IPv6 address that others can reach", "fe80::1": "not an IPv6 address that others can reach", "nonsense": "not an IPv6",
	} {
		in := kindtest.Inputs(api.Fields{"machine.prefix": `"fd00::a:0:0/96"`, "machine.delegated": "true"})
		in.Previous = lifecycle.Outputs{"status.address": `"2001:db8::1"`}
		if given != "" {
			in.Fields["machine.allocated"] = api.Str(given)
		}
		out, err := assignAddresses(c, in)
		switch {
		case want == "" && (err != nil || out.String("status.address") != given):
			t.Errorf("%s: got %v, %v", given, out, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: got %v, %v; want an error with %q", given, out, err, want)
		}
	}
	// The pod reads it only if its machine reports this mode.
	o := podOn("a", "", "")
	o.Results["cloud:allocate"] = lifecycle.Result{Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.loops.cloud.address": `"2001:db8::5"`}}
	if f := deriveFields(o, c); f.Has("machine.allocated") || f.Has("machine.delegated") {
		t.Errorf("in mode routed: %v", f)
	}
	c.All[0].Results["inventory"] = lifecycle.Result{Phase: lifecycle.PhaseDone, Outputs: lifecycle.Outputs{"status.delegated": "true"}}
	if f := deriveFields(o, c); f.String("machine.allocated") != "2001:db8::5" || !f.Bool("machine.delegated") {
		t.Errorf("in mode cloud: %v", f)
	}
}

func TestAfterExit(t *testing.T) {
	exit := host.Exit{Container: "app", Code: 2, LastLines: []string{"one", "two"}}
	oom, clean := exit, host.Exit{Container: "app"}
	oom.OOM, oom.Memory = true, 1
	unleased := host.Exit{Container: "app", Code: 137, Unleased: true}
	for _, tt := range []struct {
		restart string
		exit    host.Exit
		want    string
	}{
		{host.RestartAlways, clean, "ContainerExited container app exited with code 0; " +
			"a server must stay in the foreground, and a task that ends belongs in a Job, " +
			"unless it passes its probes and works for 5 seconds, or for a minute if it has ports"},
		{host.RestartAlways, host.Exit{Container: "app", Worked: true}, "fine"},
		{host.RestartAlways, host.Exit{Container: "app", Code: 139}, "ContainerExited container app exited with code 139 (SIGSEGV: it crashed)"},
		{host.RestartAlways, exit, "ContainerExited container app exited with code 2; its last lines:\none\ntwo"},
		{host.RestartOnFailure, exit, "ContainerExited container app exited with code 2; its last lines:\none\ntwo"},
		{host.RestartOnFailure, clean, "fine"},
		{host.RestartAlways, host.Exit{Container: "app", OOM: true, Stalled: true, Memory: 1},
			"OutOfMemory container app was killed: the machine's pods stalled for lack of memory, and it was furthest above its reservation"},
		{host.RestartOnFailure, host.Exit{Container: "app", OOM: true, Memory: 1}, "OutOfMemory container app was killed: it used more memory than its limit"},
		{host.RestartNever, oom, "fine"},
		{host.RestartOnInterruption, exit, "fine"},
		{host.RestartOnInterruption, oom, "fine"},
		{host.RestartOnInterruption, host.Exit{Container: "app", Code: 255, Lost: true},
			"ContainerExited container app ended when its machine went down, or when its containerd shim was killed"},
		{host.RestartAlways, host.Exit{Container: "app", OOM: true},
			"OutOfMemory container app was killed: the machine's pods used all their memory; it has no memory limit"},
		{host.RestartAlways, host.Exit{Container: "app", Code: 255, Lost: true}, "ContainerExited container app ended when its machine went down, or when its containerd shim was killed"},
		{host.RestartAlways, unleased, "NoMajority container app was killed: the pod's lease ended; " +
			"this machine did not reach a majority of the voters in time to renew it"},
		{host.RestartAlways, oom, "OutOfMemory container app was killed: it used more memory than its limit; its last lines:\none\ntwo"},
	} {
		got := "fine"
		if failed, code, message := AfterExit(tt.restart, tt.exit); failed {
			got = code + " " + message
		}
		if got != tt.want {
			t.Errorf("%s, %+v: %q, want %q", tt.restart, tt.exit, got, tt.want)
		}
	}
}

func TestARefusalRecordsThatAProgramHasThePort(t *testing.T) {
	fields := api.Fields{"machine.listening.80": api.Str("nginx (pid 7)")}
	maps.Copy(fields, portFields)
	_, err := admit(kindtest.NewCluster(), kindtest.Inputs(fields))

	refused := kindtest.Failure(t, err)
	if r, _ := parseRefusal(refused.Outputs.String("status.refusals.a")); !r.listener {
		t.Errorf("the refusal is %+v", r)
	}
}
