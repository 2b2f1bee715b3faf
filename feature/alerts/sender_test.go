package alerts

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// rig runs the rounds of one alert as the core does, with a clock of its own and a real receiver.
type rig struct {
	t        *testing.T
	object   *lifecycle.Object
	sender   *Sender
	machine  string
	url      string
	now      time.Time
	problems []finding.Problem
	writes   int // to the log
	surveys  int

	mu        sync.Mutex // guards the fields below
	down      bool
	onlyTests bool
	received  []string // the path and the body of each request
}

func newRig(t *testing.T, spec string) *rig {
	r := &rig{t: t, now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.down || (r.onlyTests && !strings.Contains(string(body), `"test":true`)) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		r.received = append(r.received, req.URL.Path+" "+req.Header.Get("Title")+" "+string(body))
	}))
	t.Cleanup(server.Close)

	specs, err := kinds.Catalog().ParseYAML("alert.yaml", []byte("kind: Alert\nname: ops\nspec: {"+spec+"}"))
	if err != nil {
		t.Fatal(err)
	}
	fields := kinds.Catalog().Effective(alert.KindName, specs[0].Fields)
	r.url, r.object = server.URL, &lifecycle.Object{Key: specs[0].Key, Fields: fields, Results: map[string]lifecycle.Result{}}
	r.start("m1")
	return r
}

// start makes a machine the sender.
func (r *rig) start(machine string) {
	r.machine, r.sender = machine, New(Config{
		Now: func() time.Time { return r.now },
		Stored: func(context.Context, api.Key) (Stored, error) {
			return Stored{Ledgers: ledgersOf(r.object), Catalog: kinds.Catalog(), Synced: true}, nil
		},
		Secret: func(_ context.Context, _ api.Key, name string) (string, error) { return r.url + "/" + name, nil },
		Survey: func(context.Context, string) (explain.Survey, error) {
			r.surveys++
			return explain.Survey{Problems: r.problems}, nil
		},
	})
}

func (r *rig) run(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(15 * time.Second) {
		in := lifecycle.Inputs{Key: r.object.Key, Fields: r.object.Fields, Previous: r.object.Results["send"].Outputs, Machine: r.machine}
		out, err := r.sender.SendAlerts(r.t.Context(), in)
		if err != nil {
			r.t.Fatal(err)
		}
		if text := fmt.Sprint(out); strings.Contains(text, "its output") || strings.Contains(text, "127.0.0.1") {
			r.t.Fatalf("the log gets %s", text)
		}

		own := maps.Clone(out)
		maps.DeleteFunc(own, func(path, _ string) bool { return !api.Below(path, alert.FieldLedgers) })
		maps.DeleteFunc(out, func(path, _ string) bool { return own.Has(path) })
		for name, outputs := range map[string]api.Fields{"send": out, r.machine: own} {
			if len(outputs) > 0 && !maps.Equal(outputs, r.object.Results[name].Outputs) {
				r.object.Results[name], r.writes = lifecycle.Result{Outputs: outputs}, r.writes+1
			}
		}
	}
}

func (r *rig) status() alert.Status { return alert.StatusOf(r.object.Results["send"].Outputs) }

func (r *rig) setDown(down bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = down
}

func (r *rig) take() (received []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	received, r.received = r.received, nil
	return received
}

// wantOne checks that exactly one request has arrived, with some parts.
func (r *rig) wantOne(parts ...string) {
	r.t.Helper()
	got := r.take()
	for _, part := range parts {
		if len(got) != 1 || !strings.Contains(got[0], part) {
			r.t.Fatalf("want one request with %q, got %q", part, got)
		}
	}
}

func crash(name string) finding.Problem {
	return finding.Problem{Finding: finding.Finding{
		Object: api.Key{Kind: "Deployment", Namespace: "default", Name: name}, Code: api.ContainerExited, Severity: finding.Critical,
		Sentence: name + " quotes its output", Remedy: finding.Advise("Repair it."),
	}}
}

const webhook = `webhook: "${secret/alerts:hook}"`

func TestEachFormFiresOnceAndEndsAfterAChangeOfTheSender(t *testing.T) {
	for _, form := range []string{alert.FormWebhook, alert.FormSlack, alert.FormNtfy} {
		r := newRig(t, form+`: "${secret/alerts:hook}"`)
		r.problems = []finding.Problem{crash("web")}
		r.run(10 * time.Minute)
		r.start("m2")
		r.run(10 * time.Minute)
		r.wantOne("/hook ", "[critical] deployment/web:ContainerExited", "web quotes its output", "Repair it.")

		r.start("m3")
		r.problems = nil
		r.run(10 * time.Minute)
		r.wantOne("[resolved] deployment/web:ContainerExited")
		if s := r.status(); len(s.Firing) > 0 || s.Waiting > 0 || s.Sender != "m3" || s.Sent.IsZero() {
			t.Errorf("%s: the status is %+v", form, s)
		}
	}
}

func TestAReceiverThatIsDownCostsNoEntriesAndLosesNothing(t *testing.T) {
	r := newRig(t, webhook)
	r.setDown(true)
	r.problems = []finding.Problem{crash("web")}
	r.run(10 * time.Minute)
	r.problems = nil
	r.run(10 * time.Minute)

	r.writes = 0
	r.run(10 * time.Hour)
	if s := r.status(); r.writes > 0 || s.Waiting != 1 || s.Receiver.Reason != "the server answers 502 Bad Gateway" {
		t.Errorf("after %d writes, the status is %+v", r.writes, s)
	}

	r.setDown(false)
	r.run(6 * time.Minute)
	r.wantOne(`"missed":true`, "web quotes its output")
	if s := r.status(); s.Waiting != 0 || s.Receiver != (alert.Failure{}) {
		t.Errorf("the status is %+v", s)
	}
}

func TestTheHeartbeatComesEveryMinuteAndWritesNothing(t *testing.T) {
	r := newRig(t, `heartbeat: "${secret/alerts:beat}"`)
	r.run(time.Hour)
	if got := r.take(); len(got) != 60 || r.writes != 1 || r.surveys != 0 {
		t.Errorf("%d heartbeats took %d writes and %d surveys", len(got), r.writes, r.surveys)
	}

	r.setDown(true)
	r.run(time.Hour)
	if s := r.status(); s.Heartbeat.Reason == "" || r.writes != 2 {
		t.Errorf("after %d writes, the status is %+v", r.writes, s)
	}
}

func TestATestIsSentOnce(t *testing.T) {
	r := newRig(t, webhook)
	r.object.Fields[alert.FieldTest] = "1"
	r.run(time.Minute)
	r.start("m2")
	r.run(time.Minute)
	r.wantOne(`"test":true`, `"problems":[]`)

	r.setDown(true)
	r.object.Fields[alert.FieldTest] = "2"
	r.run(time.Minute)
	if s := r.status(); s.Tested != 2 || !strings.Contains(s.TestFailure, "502") {
		t.Errorf("the status is %+v", s)
	}
}

func TestATestDoesNotHideThatNewsAreRefused(t *testing.T) {
	r := newRig(t, webhook)
	r.onlyTests, r.problems = true, []finding.Problem{crash("web")}
	r.run(20 * time.Minute)
	before := r.status().Receiver

	r.object.Fields[alert.FieldTest] = "1"
	r.run(15 * time.Second)
	r.wantOne(`"test":true`)
	if s := r.status(); s.Receiver != before || before.Reason == "" {
		t.Errorf("the failure was %+v, and is %+v", before, s.Receiver)
	}
}

func TestAProblemThatOutlastsItsSilenceIsAnnounced(t *testing.T) {
	r := newRig(t, webhook+", except: [deployment/test-*]")
	r.object.Fields[alert.FieldSilences+".a.until"] = api.Time(r.now.Add(time.Hour))
	r.problems = []finding.Problem{crash("web"), crash("test-1")}
	r.run(time.Hour)
	if s, got := r.status(), r.take(); len(got) > 0 || len(s.Silenced) != 1 || len(s.Firing) > 0 {
		t.Errorf("the receiver got %q, and the status is %+v", got, s)
	}

	r.run(time.Minute)
	r.wantOne(`"title":"[critical] deployment/web:ContainerExited"`)
}

func TestTheReceiverLearnsOfProblemsBeyondTheLimit(t *testing.T) {
	r := newRig(t, webhook)
	for i := range 1000 {
		r.problems = append(r.problems, crash(fmt.Sprint("app", i)))
	}
	r.run(time.Hour)
	if got := r.take(); len(got) > 2 || !strings.Contains(strings.Join(got, ""), "there are 880 more problems") {
		t.Errorf("the receiver got %d messages: %.300q", len(got), got)
	}
}

func TestTheLedgerOfAMemberCountsForNothing(t *testing.T) {
	r := newRig(t, webhook)
	r.object.Results["thief"] = lifecycle.Result{Untrusted: true, Outputs: api.Fields{
		"status.ledgers.thief.versions": `[{"machine":"m1","number":1000000}]`,
		"status.ledgers.thief.entries":  `[{"id":"deployment/web:ContainerExited","severity":3,"told":3},{"id":"machine/m2:X","severity":3}]`,
	}}
	r.problems = []finding.Problem{crash("web")}
	r.run(time.Hour)
	r.wantOne(`"title":"[critical] deployment/web:ContainerExited"`)
}

func TestASenderThatKeepsRestartingStillAnnounces(t *testing.T) {
	r := newRig(t, webhook)
	restarts := func() {
		for range 2 {
			r.start("m1")
			r.run(90 * time.Second)
		}
	}
	r.problems = []finding.Problem{crash("web")}
	restarts()
	r.wantOne(`"state":"firing"`, `"since":"2030-01-01T00:00:00Z"`)

	r.problems = nil
	restarts()
	r.wantOne(`"state":"resolved"`)
}

func TestAWaitFromBeforeALongPauseCountsForNothing(t *testing.T) {
	r := newRig(t, webhook)
	r.problems = []finding.Problem{crash("web")}
	r.run(time.Minute)
	r.now = r.now.Add(time.Hour)
	r.start("m1")
	r.run(90 * time.Second)
	if got := r.take(); len(got) > 0 {
		t.Errorf("the receiver got %q", got)
	}
}

func TestASenderThatMeasuresNothingSendsNoHeartbeat(t *testing.T) {
	r := newRig(t, webhook+`, heartbeat: "${secret/alerts:beat}"`)
	for range 20 {
		r.start("m1")
		r.run(time.Second)
	}
	if got := r.take(); len(got) > 0 {
		t.Errorf("the receiver got %q", got)
	}
	r.run(time.Minute)
	r.wantOne("/beat")
}

func TestAMissedProblemThatIsNowExceptedIsNotSent(t *testing.T) {
	r := newRig(t, webhook)
	r.setDown(true)
	r.problems = []finding.Problem{crash("web"), crash("test-1")}
	r.run(10 * time.Minute)
	r.problems = nil
	r.run(10 * time.Minute)

	r.object.Fields["spec.except"] = api.List("deployment/test-*")
	r.setDown(false)
	r.run(10 * time.Minute)
	if got := r.take(); len(got) != 1 || strings.Contains(got[0], "test-1") {
		t.Errorf("the receiver got %q", got)
	}
}

func TestASenderThatCannotWriteSendsOnceAndStoresThatLater(t *testing.T) {
	r := newRig(t, webhook+`, heartbeat: "${secret/alerts:beat}"`)
	r.problems = []finding.Problem{crash("web")}
	for range 40 {
		r.now = r.now.Add(15 * time.Second)
		if err := r.sender.SendUnsaved(t.Context(), lifecycle.Inputs{Key: r.object.Key, Fields: r.object.Fields, Machine: "m1"}); err != nil {
			t.Fatal(err)
		}
	}
	r.wantOne(`"state":"firing"`)

	delete(r.object.Fields, "spec.heartbeat")
	r.run(time.Minute)
	r.writes = 0
	if r.run(time.Hour); r.writes > 0 {
		t.Errorf("%d further writes", r.writes)
	}

	r.start("m2")
	r.problems = nil
	r.run(10 * time.Minute)
	r.wantOne(`"state":"resolved"`)
}
