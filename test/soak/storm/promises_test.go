package main

import (
	"io"
	"net"
	"os/exec"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/job"
)

func at(second int) time.Time { return time.Unix(1e9+int64(second), 0) }

func TestACommandKeepsItsExitCode(t *testing.T) {
	shell, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}

	for script, want := range map[string]int{"exit 0": exitOK, "exit 8": exitNotInForce, "kill -9 $$": noExit} {
		_, err := (&cluster{program: shell}).run(time.Minute, "", "-c", script)
		if got := exitCode(err); got != want {
			t.Errorf("%s: got %d, want %d", script, got, want)
		}
	}
}

func TestAProjectHasTheFieldsOfOneVersion(t *testing.T) {
	app := func(version string, ownOf ...string) object {
		const env = "spec.containers.app.env."
		fields := api.Fields{env + "APP": api.Str("any"), env + "VERSION": api.Str(version)}
		for _, v := range ownOf {
			fields[env+ownVariable(v)] = api.Str("set")
		}
		return object{Fields: fields}
	}

	for name, tt := range map[string]struct {
		front, back object
		want        string
	}{
		"one version":                {app("2", "2"), app("2", "2"), "2"},
		"a version for each app":     {app("2", "2"), app("3", "3"), ""},
		"the fields of two versions": {app("2", "2"), app("2", "2", "3"), ""},
		"the field of the loser":     {app("2", "3"), app("2", "3"), ""},
		"a missing field":            {app("2"), app("2", "2"), ""},
		"a missing app":              {app("2", "2"), object{}, ""},
		"no apps":                    {object{}, object{}, ""},
	} {
		got, err := wholeVersion(map[string]object{"shop/front": tt.front, "shop/back": tt.back})
		if got != tt.want || (err == nil) != (tt.want != "") {
			t.Errorf("%s: got %q and the error %v, want %q", name, got, err, tt.want)
		}
	}
}

func TestTheExitCodeOfADeployMustFitItsResult(t *testing.T) {
	front := process{app: "front", settings: "2", began: at(505)}
	back := process{app: "back", settings: "2", began: at(507)}
	late := process{app: "back", settings: "2", began: at(511)}
	old := process{app: "back", settings: "1", began: at(5)}
	during := func(name string, from, to int) []cause {
		k, _ := kindOf(name)
		return []cause{{harm: k.harm, began: at(from), ended: at(to)}}
	}

	for name, tt := range map[string]struct {
		code       int
		inForce    string
		processes  []process
		causes     []cause
		lastUndone time.Time
		isWrong    bool
	}{
		"a success":                          {inForce: "2", processes: []process{front, back}},
		"a concurrent one has replaced it":   {inForce: "3", processes: []process{front, back}},
		"one app has never run it":           {inForce: "3", processes: []process{front, old}, isWrong: true},
		"one app has run it only afterwards": {inForce: "2", processes: []process{front, late}, isWrong: true},
		"an earlier version is back":         {inForce: "1", processes: []process{front, back}, isWrong: true},
		"the cluster has undone it":          {inForce: "1", processes: []process{front, back}, lastUndone: at(501)},
		"the cluster has undone an old one":  {inForce: "1", processes: []process{front, back}, lastUndone: at(20), isWrong: true},
		"it says that it has lost":           {code: exitNotInForce, inForce: "3"},
		"it says so, and has won":            {code: exitNotInForce, inForce: "2", isWrong: true},
		"it is unconfirmed in a partition":   {code: exitNotInForce, inForce: "2", causes: during("isolate", 490, 520)},
		"it has lost, with the wrong code":   {code: 1, inForce: "3", isWrong: true},
		"it fails in a power cut":            {code: 1, inForce: "1", causes: during("power", 505, 520)},
		"it fails long after a power cut":    {code: 1, inForce: "1", causes: during("power", 400, 420), isWrong: true},
		"it fails beside another rollout":    {code: 1, inForce: "1", causes: during("change", 501, 502), isWrong: true},
	} {
		judged := deploy{invocation{at(500), at(510), tt.code}, "2"}
		state := projectState{
			timeline: timeline{causes: tt.causes, processes: tt.processes, now: at(600)},
			deploys:  []deploy{{invocation{at(0), at(10), 0}, "1"}, judged, {invocation{at(499), at(512), 0}, "3"}},
			version:  tt.inForce, lastUndone: tt.lastUndone,
		}
		if err := state.check(judged); (err != nil) != tt.isWrong {
			t.Errorf("%s: got the error %v, want one: %t", name, err, tt.isWrong)
		}
	}
}

func TestAForkEndsInTimeAndAlone(t *testing.T) {
	type entries = []*apiv1.HistoryEntry
	deleted := func(kind, namespace, name string, second int) *apiv1.HistoryEntry {
		return &apiv1.HistoryEntry{Key: &apiv1.Key{Kind: kind, Namespace: namespace, Name: name}, TimeMs: at(second).UnixMilli()}
	}
	end := func(second int) *apiv1.HistoryEntry { return deleted("Namespace", "", "fork-1", second) }

	for name, tt := range map[string]struct {
		expired entries
		want    int
	}{
		"at its new end":             {entries{deleted("Volume", "fork-1", "back-0-data", 61), end(61)}, 0},
		"at its old end":             {entries{end(26)}, 1},
		"before both ends":           {entries{end(10)}, 2},
		"made again after its end":   {entries{end(26), end(61)}, 0},
		"without a record":           {entries{deleted("Namespace", "", "fork-2", 61)}, 2},
		"with the data of the shop":  {entries{deleted("Volume", project, "back-0-data", 61), end(61)}, 1},
		"with the shop's Namespace":  {entries{deleted("Namespace", "", project, 61), end(61)}, 1},
		"with an app of a like name": {entries{deleted("Deployment", "default", "fork-1", 61), end(61)}, 1},
	} {
		if got := checkForks([]forkPromise{{"fork-1", at(25)}, {"fork-1", at(60)}}, tt.expired); len(got) != tt.want {
			t.Errorf("%s: got %v, want %d errors", name, got, tt.want)
		}
	}
}

func TestASuccessfulRollbackTakesItsMarker(t *testing.T) {
	did := func(app, marker string, code int) restore { return restore{invocation{code: code}, app, marker} }

	for name, tt := range map[string]struct {
		restores []restore
		isWrong  bool
	}{
		"no rollback":                 {nil, false},
		"the marker is gone":          {[]restore{did("notes", "gone", exitOK)}, false},
		"the marker stays":            {[]restore{did("notes", "kept", exitOK)}, true},
		"the command has said so":     {[]restore{did("notes", "kept", exitNotInForce)}, false},
		"no marker was stored":        {[]restore{did("notes", "", exitOK)}, false},
		"a later one may undo it":     {[]restore{did("notes", "kept", exitOK), did("notes", "gone", noExit)}, false},
		"one of another app does not": {[]restore{did("notes", "kept", exitOK), did("orders", "gone", exitOK)}, true},
	} {
		if err := checkRestores(tt.restores, "notes", []string{"m1-1.", "kept"}); (err != nil) != tt.isWrong {
			t.Errorf("%s: got the error %v, want one: %t", name, err, tt.isWrong)
		}
	}
}

func TestARunThatHasSucceededStaysSo(t *testing.T) {
	const run = "20270108t0730"
	showing := func(state string) map[string]string {
		return statesOfRuns(api.Fields{api.Child("status.runs", run) + ".state": api.Str(state)})
	}

	var seen successes
	for i, tt := range []struct {
		machine int
		state   string
		want    int
	}{
		{1, job.Failed, 0}, {1, job.Succeeded, 0}, {2, job.Failed, 0}, {1, job.Running, 0}, {1, job.Failed, 1}, {1, job.Replaced, 1},
	} {
		if got := seen.observe(tt.machine, showing(tt.state)); len(got) != tt.want {
			t.Errorf("look %d, at m%d with a run that is %s: got %v, want %d errors", i, tt.machine, tt.state, got, tt.want)
		}
	}

	started := []process{{app: "tick", host: "tick-0a1b2c-" + run + "-0"}}
	for name, tt := range map[string]struct {
		atRest    map[string]string
		processes []process
		want      int
	}{
		"it stays":             {showing(job.Succeeded), started, 0},
		"it is forgotten":      {nil, started, 0},
		"it has failed":        {showing(job.Failed), started, 1},
		"it is open again":     {showing(job.Running), started, 1},
		"it has never started": {showing(job.Succeeded), []process{{app: "tick", host: "tick-0a1b2c-20270108t0731-0"}}, 1},
	} {
		if got := checkSuccesses(seen.names(), tt.atRest, tt.processes); len(got) != tt.want {
			t.Errorf("%s: got %v, want %d errors", name, got, tt.want)
		}
	}
}

func TestAScheduledTimeStartsOnce(t *testing.T) {
	for second, want := range map[string]int{
		"tick-0a1b2c-20270108t0731-0":        0,
		"tick-0a1b2c-20270108t0730-0":        1,
		"tick-0a1b2c-20270108t0730-0-retry1": 1,
		"tick-ffffff-20270108t0730-0":        1,
	} {
		w := &witness{report: &report{out: io.Discard, details: io.Discard}}
		for _, host := range []string{"tick-0a1b2c-20270108t0730-0", second} {
			w.admit(process{app: "tick", host: host, link: &net.UnixConn{}})
		}
		if got := w.report.broken(); got != want {
			t.Errorf("%s: got %d broken promises, want %d", second, got, want)
		}
	}
}
