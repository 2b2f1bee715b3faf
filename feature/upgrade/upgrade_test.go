package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// cluster returns machines that were asked to go from version 1 to 2. Each is described by words.
func cluster(machines string) (all []Machine) {
	for i, words := range strings.Split(machines, ", ") {
		has := func(word string) bool { return strings.Contains(words, word) }
		status := api.Fields{"status.version": api.Str(words[:1]), "status.architecture": `"amd64"`}
		for _, phase := range []string{Checking, Failed, Done} {
			if has(phase) {
				status[reportField+"phase"], status[reportField+"request"] = api.Str(phase), "7"
			}
		}
		r := Request{Number: 7, From: "1", To: "2", Paused: has("paused")}
		all = append(all, MachineOf(fmt.Sprint("m", i+1), !has("silent"), r.fields(), status))
	}
	return all
}

func TestOneMachineGoesAtATime(t *testing.T) {
	for machines, want := range map[string]string{
		"1, 1, 1":                     "m1",
		"2 checking, 1, 1":            "",
		"1, 2 checking paused":        "",
		"2 done, 1, 1":                "m2",
		"2 done silent, 1":            "",
		"2 checking silent paused, 1": "m2",
		"1 failed, 1":                 "",
		"1, 1 silent":                 "",
		"1 paused, 1, 1":              "m2",
		"3, 1":                        "m2", // a person has installed another version
		"1 done, 2":                   "",   // a person has installed the old version again
	} {
		all, got := cluster(machines), ""
		for _, m := range all {
			if _, waits := m.waitsFor(all); m.Phase == Waiting && !waits {
				got += m.Name
			}
		}
		if got != want {
			t.Errorf("%s: %q goes, want %q", machines, got, want)
		}
	}
}

func TestRequestsThatAreRefused(t *testing.T) {
	for _, c := range []struct{ machines, arch, only, want string }{
		{"1, 1", "arm64", "", "m1 needs starling_3_linux_amd64.tar.gz"},
		{"1, 1", "amd64", "m9", `no machine "m9"`},
		{"2 checking, 1", "amd64", "", "m1 is checking version 2"},
	} {
		_, err := requests(cluster(c.machines), Request{To: "3"}, map[string]string{c.arch: "d"}, strings.Fields(c.only))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: got %v", c, err)
		}
	}
}

// A machine's failure on one side of a partition says nothing about a request from the other side.
func TestConcurrentRequestsAreNotConfused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ask := func(to string) api.Fields {
			<-time.After(time.Second)
			edits, err := requests(cluster("1"), Request{To: to}, map[string]string{"amd64": "d"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			return edits[0].GetFields()
		}
		status := api.Fields{"status.version": `"1"`, reportField + "phase": api.Str(Failed), reportField + "request": ask("2")[requestField+"request"]}
		if m := MachineOf("m1", true, ask("3"), status); m.Phase != Waiting {
			t.Error(m.describe(nil))
		}
	})
}

func TestProbationEndsWhenTheMachineGetsWorse(t *testing.T) {
	type health = *apiv1.HealthResponse
	sample := func(n int64) health {
		return &apiv1.HealthResponse{Requests: 100 * n, Errors: 2 * n, Checks: map[string]*apiv1.Check{
			"pod/web": {Processes: []int64{1}}, "pod/crashing": {Processes: []int64{n}}, "pod/blocked": {Fault: "no image"}, "services": {},
		}}
	}
	faulty := func(when func(int64) bool) func(health, int64) {
		return func(h health, n int64) {
			if when(n) {
				h.Checks["services"].Fault = "broken"
			}
		}
	}
	for name, c := range map[string]struct {
		change func(h health, call int64)
		want   string
	}{
		"as before":   {func(health, int64) {}, "<nil>"},
		"slow start":  {faulty(func(n int64) bool { return n < 20 }), "<nil>"},
		"edited pod":  {func(h health, _ int64) { h.Checks["pod/web"] = &apiv1.Check{Spec: "new", Fault: "no image"} }, "<nil>"},
		"deleted pod": {func(h health, _ int64) { delete(h.Checks, "pod/web") }, "<nil>"},
		"late fault":  {faulty(func(n int64) bool { return n > 15 }), "services: broken"},
		"flapping":    {faulty(func(n int64) bool { return n%3 > 0 }), "services: broken"},
		"restart":     {func(h health, _ int64) { h.Checks["pod/web"].Processes[0]++ }, "pod/web was restarted"},
		"errors":      {func(h health, _ int64) { h.Errors *= 3 }, "6% of the requests to sites failed, against 2% before"},
		"no answer":   {nil, "the new peer does not answer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, calls := state{Request: Request{Check: 10 * time.Second, Timeout: 15 * time.Second}, Before: baseline(sample(1), sample(2))}, int64(0)
			err := watch(t.Context(), s, func(ctx context.Context, _ *apiv1.HealthRequest) (health, error) {
				if calls++; c.change == nil {
					<-ctx.Done()
					return nil, errors.New("timeout")
				}
				h := sample(calls)
				c.change(h, calls)
				return h, nil
			})
			if fmt.Sprint(err) != c.want {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
		})
	}
}

// After a power cut, the program that starts shows whether the probation had succeeded. The file is that of version 0.1.0.
func TestPowerCutDuringTheProbation(t *testing.T) {
	for version, want := range map[string]string{"1": Failed, "2": Done} {
		if got := New(Config{Releases: Releases{Data: "testdata/v0.1.0"}, Version: version}).Report(); got.Phase != want || got.Request != 7 {
			t.Errorf("version %s reports %v, want %s", version, got, want)
		}
	}
}
