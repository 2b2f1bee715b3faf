package job

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

var now = time.Date(2030, 1, 1, 12, 0, 30, 0, time.UTC)

type pods = map[string]podState

func endedAgo(exit int64, ago time.Duration) podState {
	return podState{Phase: podEnded, Exit: codec.Some(exit), Ended: codec.Some(now.Add(-ago))}
}

// jobWith returns a job whose first revision has been handled. runs lists the recorded ones, as in "a failed, b running".
func jobWith(spec api.Fields, runs string, p pods) state {
	s := state{Key: api.Key{Kind: "Job", Namespace: "default", Name: "j"}, ID: "abcdef"}
	s.Spec, s.Revision, s.Pods = fields.JobSpec(api.NewCatalog(nil, table).Effective(table.Name, spec)), 1, p
	s.Last = status{Runs: map[string]runStatus{}, Seen: triggers{Revision: 1}}
	s.KillReason = func(api.Key) string { return "" }
	s.StuckPod = func(run string) (api.Key, string, bool) {
		return s.podKey(run + "-0"), "no image", s.hasPod(run, podStuck)
	}

	for i, text := range strings.Split(runs, ",") {
		if name, state, ok := strings.Cut(strings.TrimSpace(text), " "); ok {
			r := run{state: state, number: int64(i + 1)}
			if state != Queued {
				r.started = now.Add(-time.Minute)
			}
			s.Last.Runs[name] = r.recorded()
		}
	}
	return s
}

// describeResult lists the runs, the pods that are written or deleted, and the time until the next decision.
func describeResult(r result) string {
	var parts []string
	for _, run := range r.Status.runs() {
		parts = append(parts, run.name+" "+run.state)
	}
	for _, c := range r.Children {
		parts = append(parts, map[bool]string{false: "+", true: "-"}[c.Delete]+strings.TrimPrefix(c.Key.Name, "j-abcdef-"))
	}
	if !r.Status.Wake.IsZero() {
		parts = append(parts, fmt.Sprint("in ", r.Status.Wake.Sub(now)))
	}
	return strings.Join(parts, ", ")
}

func TestTheCourseOfARun(t *testing.T) {
	active, stuck, leaving := podState{Phase: podActive}, podState{Phase: podStuck}, podState{Phase: podLeaving}
	retrying, wide := api.Fields{"spec.retries": "1"}, api.Fields{"spec.completions": "3", "spec.parallel": "2"}

	for _, tt := range []struct {
		name string
		spec api.Fields
		runs string
		pods pods
		want string
	}{
		{"it begins", nil, "a queued", nil, "a running, +a-0"},
		{"it succeeds", nil, "a running", pods{"a-0": endedAgo(0, 0)}, "a succeeded"},
		{"it fails", nil, "a running", pods{"a-0": endedAgo(1, 0)}, "a failed"},
		{"a retry waits", retrying, "a running", pods{"a-0": endedAgo(1, time.Second)}, "a running, in 4s"},
		{"and begins", retrying, "a running", pods{"a-0": endedAgo(1, firstPause)}, "a running, +a-0-retry1"},
		{"at once after a wrong clock", retrying, "a running", pods{"a-0": endedAgo(1, -time.Hour)}, "a running, +a-0-retry1"},
		{"two pods at a time", wide, "a running", pods{"a-0": endedAgo(0, 0), "a-1": active}, "a running, +a-2"},
		{"a stuck pod gets the current spec", nil, "a running", pods{"a-0": stuck}, "a running, +a-0"},
		{"before its deadline", api.Fields{"spec.deadline": `"90s"`}, "a running", pods{"a-0": active}, "a running, in 30s"},
		{"at its deadline", api.Fields{"spec.deadline": `"1m"`}, "a running", pods{"a-0": active}, "a failed, -a-0"},
		{"a stuck pod's reason is recorded first", api.Fields{"spec.deadline": `"1m"`}, "a running", pods{"a-0": stuck}, "a failed, in 1s"},
		{"the next run follows", nil, "a running, b queued", pods{"a-0": endedAgo(0, 0)}, "a succeeded, b running, +b-0"},
		{"another executor has begun it", nil, "", pods{"a-0": active}, "a running"},
		{
			"three are kept", nil, "a failed, b failed, c failed, d failed", pods{"a-0": endedAgo(1, 0), "b-0": endedAgo(1, 0)},
			"b failed, c failed, d failed, -a-0",
		},
		{ // canceling a queue ends more runs than are kept
			"a run waits for the pod of an old one", nil, "a failed, b failed, c failed, d failed, e queued", pods{"a-0": leaving},
			"a failed, b failed, c failed, d failed, e queued, -a-0",
		},
	} {
		if got := describeResult(decide(jobWith(tt.spec, tt.runs, tt.pods), now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestWhatBeginsAndEndsRuns(t *testing.T) {
	edited, requested := func(s *state) { s.Revision = 2 }, func(s *state) { s.Requests = 1 }
	restoring := func(s *state) { s.Restore = workload.Restore{Parts: []string{"r1", "volume/data"}} }
	paused := func(change func(*state)) func(*state) {
		return func(s *state) {
			change(s)
			s.Paused = true
		}
	}
	hourly := func(late time.Duration, path, value string) func(*state) {
		return func(s *state) {
			s.Spec["spec.schedule"], s.Spec[path] = api.Str(fmt.Sprint(now.Add(-late).Minute(), " * * * *")), api.Str(value)
			s.Last.Seen.Schedule, s.Last.Next = s.Spec.Schedule()+" UTC", now.Add(-late).Truncate(time.Minute)
		}
	}

	for _, tt := range []struct {
		name, runs string
		change     func(*state)
		want       string
	}{
		{"an edit", "", edited, "rev2 running, +rev2-0"},
		{"an inherited revision", "", func(s *state) { s.Revision, s.Inherited = 2, 2 }, "rev2 succeeded"},
		{"and the one after it", "", func(s *state) { s.Revision, s.Inherited = 2, 1 }, "rev2 running, +rev2-0"},
		{"a request waits", "a running", requested, "a running, run1 queued"},
		{"and replaces a run without a pod", "a running, b queued", requested, "a running, b replaced, run1 queued"},
		{"a person cancels", "a running", func(s *state) { s.Canceled = []string{"a"} }, "a failed, -a-0"},
		{"a restore", "a running, b queued", restoring, "a replaced, b queued, -a-0"},
		{"a scheduled time", "", hourly(0, "spec.overlap", "skip"), "20300101t1200 running, +20300101t1200-0, in 59m30s"},
		{"is skipped", "a running", hourly(0, "spec.overlap", "skip"), "a running, in 59m30s"},
		{"or queued", "a running", hourly(0, "spec.overlap", "queue"), "a running, 20300101t1200 queued, in 59m30s"},
		{"or replaces", "a running", hourly(0, "spec.overlap", "replace"), "a replaced, 20300101t1200 queued, -a-0, in 59m30s"},
		{"a missed one is made up for", "", hourly(time.Hour/2, "spec.missed", "once"), "20300101t1130 running, +20300101t1130-0, in 29m30s"},
		{"or not", "", hourly(time.Hour/2, "spec.missed", "skip"), "in 29m30s"},
		{"a paused schedule", "", paused(hourly(0, "spec.overlap", "skip")), ""},
		{"drops its queue", "a running, 20300101t1100 queued", paused(hourly(0, "spec.overlap", "queue")), "a running, 20300101t1100 replaced"},
		{"and takes requests", "", paused(requested), "run1 running, +run1-0"},
	} {
		s := jobWith(nil, tt.runs, pods{})
		if tt.runs != "" {
			s.Pods["a-0"] = podState{Phase: podActive}
		}
		tt.change(&s)
		if got := describeResult(decide(s, now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestASuccessOutlastsTheStatusOfAnotherExecutor(t *testing.T) {
	active, unknown := podState{Phase: podActive}, endedAgo(pod.ExitUnknown, time.Minute)
	const old = "20300101t1100"

	for _, tt := range []struct {
		name, runs, listed string
		pods               pods
		want               string
	}{
		{"its pod is gone", "a running", "a", nil, "a succeeded"},
		{"its pod was refused", "a failed", "a", pods{"a-0": unknown}, "a succeeded"},
		{"its record is lost", "", "a", pods{"a-0": active}, "a succeeded, -a-0"},
		{"a double has succeeded", "a failed", "", pods{"a-0": endedAgo(0, 0)}, "a succeeded"},
		{"a double still runs", "a failed", "", pods{"a-0": active}, "a running"},
		{"there is no double", "a failed", "", pods{"a-0": unknown}, "a failed"},
		{"a person has deleted the pod", "a failed", "", nil, "a failed"},
		{
			"the pod of a time long past", "a succeeded, b succeeded, c succeeded", "", pods{old + "-0": active},
			old + " replaced, a succeeded, b succeeded, c succeeded, -" + old + "-0",
		},
	} {
		s := jobWith(nil, tt.runs, tt.pods)
		s.Succeeded = successes{"m2": {tt.listed}}
		if r := s.Last.Runs["a"]; r.State == Failed {
			r.Exit = unknown.Exit
			s.Last.Runs["a"] = r
		}
		if got := describeResult(decide(s, now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestAnExecutorListsItsSuccesses(t *testing.T) {
	s := jobWith(nil, "a succeeded, b running", pods{"b-0": endedAgo(0, 0)})
	s.Executor, s.Succeeded = "m1", successes{"m2": {"a"}}
	o := &lifecycle.Object{Results: map[string]lifecycle.Result{"job:m1": {Outputs: codec.Encode(decide(s, now).Status)}}}
	if got, want := fmt.Sprint(successesOf(o)), "map[m1:[b]]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestTheStructsAgreeWithTheTable(t *testing.T) {
	unlisted := digests.Path(loop) // as in a deployment
	err := errors.Join(codec.Check[reads](table), codec.Check[status](table, unlisted), codec.CheckOwned[status](table, loop))
	if err != nil {
		t.Error(err)
	}
}

func TestALostRunWithoutVolumesBlamesNone(t *testing.T) {
	if got := describeFailure(state{}, api.Key{Kind: "Pod", Name: "a"}, pod.ExitUnknown); strings.Contains(got, "volume") {
		t.Error(got)
	}
}

func TestAJobStaysCompletedOnACutOffMachine(t *testing.T) {
	runs := lifecycle.Result{Outputs: api.Fields{"status.last": api.Str(Succeeded)}}
	for field, want := range map[string]string{"spec.retries": "completed", "spec.schedule": "", FieldRun: ""} {
		of := lifecycle.Subject{Object: &lifecycle.Object{Fields: api.Fields{field: "1"}, Results: map[string]lifecycle.Result{"runs": runs}}}
		of.Eval.Verdict = lifecycle.Blocked
		of.Eval.Steps = []lifecycle.StepState{{Step: "runs", State: lifecycle.StateBlocked, Code: api.NoMajority}}
		if got := phase(of); got != want {
			t.Errorf("with %s, its phase is %q", field, got)
		}
	}
}

func TestAResumedScheduleMakesUpForNothing(t *testing.T) {
	s := jobWith(api.Fields{"spec.schedule": `"30 * * * *"`}, "", pods{})
	s.Last = decide(s, now.Add(-3*time.Hour)).Status
	s.Paused = true
	s.Last = decide(s, now.Add(-3*time.Hour)).Status

	s.Paused = false
	if got, want := describeResult(decide(s, now)), "in 29m30s"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
