package volume

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

var silentSince = time.Unix(1e9, 0).UTC()

// outage is a volume with onLoss: failover on m1 and a copy on m2. It meets all conditions of a failover until a test changes it.
type outage struct {
	volume, other State // other is in the same group
	user          User
	home          lifecycle.Member
	silence       time.Duration
	standbys      map[string]string // by the volume's name
	removed       string
	awaited       string

	replaced, swapsRoles, awaitsPeer, podsStuck bool

	asked bool
}

func newOutage(changes ...func(*outage)) *outage {
	onM1 := func(name string) State {
		v := host.Volume{Key: Key("default", name), Claim: host.Claim{Machine: "m1", Term: 1, Leased: true}}
		return State{Volume: v, Fields: api.Fields{}, Status: api.Fields{}}
	}
	o := &outage{
		volume: onM1("db"), other: onM1("logs"), user: User{Runs: "m1"}, home: lifecycle.Member{Silent: true}, silence: defaultGrace,
		standbys: map[string]string{"db": "m2", "logs": "m2"},
	}
	for _, change := range changes {
		change(o)
	}
	return o
}

func (o *outage) facts() homeFacts {
	return homeFacts{
		Volume: o.volume, Group: []State{o.volume, o.other}, Users: []User{o.user},

		AwaitedWorkload: func(Restore) (string, bool) { return o.awaited, o.replaced },
		GraceIsOver:     func(v State) bool { return o.silence >= v.grace() },
		AskVoters: func() lifecycle.Member {
			o.asked = true
			return o.home
		},
		SwapsRoles:    func(State) bool { return o.swapsRoles },
		Standby:       func(v State) string { return o.standbys[v.Key.Name] },
		AwaitsPeer:    func(State) bool { return o.awaitsPeer },
		PodsCanFollow: func() bool { return !o.podsStuck },
	}
}

func begun(o *outage) {
	o.volume.Status = codec.Encode(locateStatus{Machine: codec.Some("m2"), Silent: codec.Some(silentSince)})
}

func homeAlive(o *outage)   { o.home, o.silence = lifecycle.Member{Alive: true}, 0 }
func noMajority(o *outage)  { o.home.Silent = false }
func noStandby(o *outage)   { delete(o.standbys, "db") }
func unguarded(o *outage)   { o.user.Unguarded = true }
func deadPeer(o *outage)    { o.awaitsPeer = true }
func podsStuck(o *outage)   { o.podsStuck = true }
func shutsDown(o *outage)   { o.swapsRoles = true }
func unclaimed(o *outage)   { o.volume.Claim = host.Claim{} }
func inRollback(o *outage)  { o.volume.Fields[FieldRestore] = api.List("id", "1", "Pod/default/web") }
func podsRunning(o *outage) { o.awaited = "pod/web" }

func requests(machine, from string) func(*outage) {
	return func(o *outage) { o.volume.Request = Request{Machine: machine, From: from} }
}

func removed(machine string) func(*outage) { return func(o *outage) { o.removed = machine } }

type changes = []func(*outage)

func TestWhatMakesAVolumeFailOver(t *testing.T) {
	for name, c := range map[string]struct {
		changes changes
		unmet   string // a part of the condition's name
		unasked bool
	}{
		"all conditions hold":        {},
		"onLoss is wait":             {changes{func(o *outage) { o.volume.Claim.Leased = false }}, "onLoss", true},
		"within the grace":           {changes{func(o *outage) { o.silence-- }}, "grace", true},
		"no majority agrees":         {changes{noMajority}, "majority", false},
		"the home was removed":       {changes{noMajority, func(o *outage) { o.home.Removed = true }}, "", false},
		"a shutdown with sync":       {changes{homeAlive, shutsDown}, "", false},
		"no standby":                 {changes{noStandby}, "standby", false},
		"another volume has none":    {changes{func(o *outage) { delete(o.standbys, "logs") }}, "standby", false},
		"another has a longer grace": {changes{func(o *outage) { o.other.Fields["spec.grace"] = `"1m"` }}, "due as well", false},
		"another is elsewhere":       {changes{func(o *outage) { o.other.Claim.Machine, o.standbys["logs"] = "m2", "" }}, "", false},
		"a pod has no lease":         {changes{unguarded}, "without the lease", false},
		"that pod is elsewhere":      {changes{unguarded, func(o *outage) { o.user.Runs = "m3" }}, "", false},
		"only the peer is dead":      {changes{deadPeer}, "dead peer", false},
		"the pods fit nowhere":       {changes{podsStuck}, "could run", false},

		"once begun, it needs fewer conditions": {changes{begun, noMajority, deadPeer, podsStuck}, "", false},
		"but still a silent home":               {changes{begun, homeAlive}, "grace", true},
		"and a standby":                         {changes{begun, noStandby}, "standby", false},
		"and pods with leases":                  {changes{begun, unguarded}, "without the lease", false},
	} {
		o := newOutage(c.changes...)
		if got := unmetCondition(o.facts()); !strings.Contains(got, c.unmet) || (got == "") != (c.unmet == "") {
			t.Errorf("%s: the unmet condition is %q, want %q", name, got, c.unmet)
		}
		if o.asked == c.unasked {
			t.Errorf("%s: the voters were asked: %t, want %t", name, o.asked, !c.unasked)
		}
	}
}

func TestTransitions(t *testing.T) {
	const snapshot = host.FromSnapshot + "tag"
	on := func(machine string) locateStatus { return locateStatus{Machine: codec.Some(machine)} }
	lostOnM1, last := locateStatus{Lost: codec.Some("m1")}, on("m1")
	isReplaced := func(o *outage) { o.replaced = true }

	for name, c := range map[string]struct {
		changes changes
		phase   phase
		status  locateStatus
		code    string
	}{
		"a new volume":           {changes{unclaimed, requests("m3", host.FromEmpty)}, unplaced, on("m3"), ""},
		"a live home":            {changes{homeAlive}, atHome, on("m1"), ""},
		"a request to move":      {changes{homeAlive, requests("m3", "")}, atHome, on("m1"), ""},
		"a silent home, no copy": {changes{noStandby}, atHome, on("m1"), ""},
		"a silent home":          {nil, failingOver, locateStatus{Machine: codec.Some("m2"), Silent: codec.Some(silentSince)}, ""},
		"the home returns":       {changes{begun, homeAlive}, atHome, on("m1"), ""},

		"a person's choice beats a failover": {changes{requests("m3", snapshot)}, restoring, on("m3"), ""},
		"a rollback while pods run":          {changes{inRollback, requests("m3", snapshot), podsRunning}, stoppingPods, last, "pending"},
		"a rollback once they have stopped":  {changes{inRollback, requests("m3", snapshot)}, restoring, on("m3"), ""},
		"a rollback without its request":     {changes{inRollback}, rollbackExpired, last, api.VolumeRestoring},
		"a rollback without its workload": {
			changes{inRollback, requests("m3", snapshot), podsRunning, isReplaced}, rollbackAbandoned, last, api.VolumeRestoring,
		},

		"a removed home, no copy":   {changes{noStandby, removed("m1")}, lost, lostOnM1, api.VolumeLost},
		"its claim is gone too":     {changes{unclaimed, removed("m1")}, lost, lostOnM1, api.VolumeLost},
		"a person chooses new data": {changes{removed("m1"), requests("m3", host.FromEmpty)}, restoring, on("m3"), ""},
	} {
		o := newOutage(c.changes...)
		belongs := func(machine string) bool { return machine != "" && machine != o.removed }
		next := transition(o.facts())
		r := locateReads{Claimed: o.volume.Claim.Machine, location: location{Next: next, NextBelongs: belongs(next.machine())}}

		status, err := locate(r, last, locateFacts{Belongs: belongs, SilentSince: func(string) time.Time { return silentSince }})
		got, code := codec.Encode(status), ""
		if failure, ok := errors.AsType[*lifecycle.Error](err); ok {
			got, code = failure.Outputs, failure.Code
		} else if err != nil {
			code = "pending"
		}
		if want := codec.Encode(c.status); r.phase() != c.phase || code != c.code || !maps.Equal(got, want) {
			t.Errorf("%s: got %s, %v, %q; want %s, %v, %q", name, r.phase(), got, code, c.phase, want, c.code)
		}
	}
}

func TestWhichStepsAMoveRuns(t *testing.T) {
	for _, c := range []struct {
		target               string
		sent, send, transfer bool
	}{
		{target: "m1"},
		{target: "m2", send: true, transfer: true},
		{target: "m2", sent: true, send: true, transfer: true},
		{target: "m1", sent: true, send: true},
	} {
		s := newOutage().volume
		s.Status["status.target"] = api.Str(c.target)
		if c.sent {
			s.Status["status.sent"] = api.List("m2", s.Version())
		}

		has := codec.Encode(moveOf(s)).Has
		if send, transfer := slices.ContainsFunc(whileMovingOrSent, has), slices.ContainsFunc(whileMoving, has); send != c.send ||
			transfer != c.transfer {
			t.Errorf("%+v: send runs: %t, transfer runs: %t", c, send, transfer)
		}
	}
}

// fitting makes only these machines fit the pods.
func fitting(machines ...string) func(string) (string, string) {
	return func(only string) (string, string) {
		for _, machine := range machines {
			if only == anyMachine || only == machine {
				return machine, ""
			}
		}
		return "", "nothing fits"
	}
}

func TestWhatMakesAVolumeMove(t *testing.T) {
	yes, no := func() bool { return true }, func() bool { return false }
	isM1 := func(machine string) bool { return machine == "m1" }
	unfit := func(f *moveFacts) { f.Fit = fitting("m3", "m2") }
	drained := func(f *moveFacts) { f.HomeUsable = no }
	barred := func(f *moveFacts) { f.Barred = isM1 }
	tied := func(f *moveFacts) { f.Tied = yes }
	silent := func(f *moveFacts) { f.Alive = func(string) bool { return false } }
	full := func(f *moveFacts) { f.WithRoom = func(string) (string, string) { return "m4", "" } }
	stuck := func(f *moveFacts) { f.Users[0].Stuck = true }
	requested := func(machine string) func(*moveFacts) {
		return func(f *moveFacts) { f.Requested, f.Preferred = machine, append([]string{machine}, f.Preferred...) }
	}

	type all = []func(*moveFacts)
	for name, c := range map[string]struct {
		changes     all
		target, why string
	}{
		"the home fits":               {nil, "m1", ""},
		"a copy's machine comes next": {all{unfit}, "m2", ""},
		"then any other":              {all{func(f *moveFacts) { f.Fit = fitting("m3") }}, "m3", ""},
		"none fits":                   {all{func(f *moveFacts) { f.Fit = fitting() }}, "m1", "it has to move, but"},
		"a full machine":              {all{unfit, full}, "m4", ""},
		"a request, even if full":     {all{requested("m3"), full}, "m3", ""},
		"a request that does not fit": {all{requested("m9")}, "m1", "as requested"},
		"the same on a drained home":  {all{requested("m9"), unfit, drained}, "m2", ""},
		"a drain holds it":            {all{unfit, func(f *moveFacts) { f.HeldByDrain = yes }}, "m1", ""},
		"a directory ties it":         {all{unfit, tied}, "m1", "stays with a directory"},
		"a silent home":               {all{unfit, silent}, "m1", ""},
		"a pod could not start again": {all{unfit, stuck}, "m1", "could not start again"},
		"the same on a barred home":   {all{unfit, stuck, barred}, "m2", ""},
		"a pod that starts only once": {all{unfit, barred, func(f *moveFacts) { f.Users[0].Once = true }}, "m1", "could not start again"},
	} {
		f := moveFacts{
			Home: "m1", Preferred: []string{"m1", "m2"}, Users: []User{{Pod: &lifecycle.Object{}, Runs: "m1"}},
			HeldByDrain: no, Tied: no, HomeUsable: yes, IsHome: isM1, Fit: fitting("m3", "m2", "m1"),
			Barred:              func(string) bool { return false },
			Alive:               func(string) bool { return true },
			WithRoom:            func(machine string) (string, string) { return machine, "" },
			WhyPodsCannotFollow: func() string { return "" },
		}
		for _, change := range c.changes {
			change(&f)
		}
		if target, why := chooseTarget(f); target != c.target || !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
			t.Errorf("%s: got %s, %q; want %s, %q", name, target, why, c.target, c.why)
		}
	}
}
