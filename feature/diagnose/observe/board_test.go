package observe

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
)

// cluster is a set of boards that call each other directly.
type cluster struct {
	boards map[string]*Board

	mu       sync.Mutex // guards the fields below
	now      time.Time
	ahead    map[string]time.Duration // of each clock
	problems map[string]string        // the result of each machine's check
	failures map[string]error         // of calls to a machine
	away     map[string]bool
	calls    int
}

func newCluster(names ...string) *cluster {
	c := &cluster{
		boards: map[string]*Board{}, now: time.Unix(1e9, 0), ahead: map[string]time.Duration{},
		problems: map[string]string{}, failures: map[string]error{}, away: map[string]bool{},
	}
	for _, name := range names {
		c.start(name)
	}
	return c
}

func (c *cluster) start(self string) {
	check := func(context.Context) ([]*apiv1.Finding, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.problems[self] == "" {
			return nil, nil
		}
		return []*apiv1.Finding{{What: "disk", Rule: c.problems[self], Remedy: "free some space"}}, nil
	}

	c.boards[self] = New(Config{
		Checks: []Check{{Name: "the disk", Every: time.Minute, Run: check}},
		Now: func() time.Time {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.now.Add(c.ahead[self])
		},
		Machines: func(context.Context) (string, []string, error) {
			others := slices.DeleteFunc(slices.Sorted(maps.Keys(c.boards)), func(name string) bool { return name == self || c.away[name] })
			return self, others, nil
		},
		Call: func(ctx context.Context, to string, req *apiv1.ObserveRequest) (*apiv1.Observations, error) {
			c.mu.Lock()
			c.calls++
			c.mu.Unlock()
			if err := c.failures[to]; err != nil {
				return nil, err
			}
			return c.boards[to].Serve(ctx, self, req)
		},
	})
}

// pass lets time go by in rounds, and returns the number of calls.
func (c *cluster) pass(t *testing.T, d time.Duration) int {
	c.calls = 0
	for range d / tick {
		c.now = c.now.Add(tick)
		for _, name := range slices.Sorted(maps.Keys(c.boards)) {
			if !c.away[name] {
				c.boards[name].Round(t.Context())
			}
		}
	}
	return c.calls
}

func (c *cluster) expect(t *testing.T, at string, want ...string) {
	t.Helper()
	var got []string
	for _, f := range c.boards[at].All(at) {
		got = append(got, f.Sentence)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s knows %q, want %q", at, got, want)
	}
}

func TestFindingsSpreadWhenTheyChange(t *testing.T) {
	c := newCluster("m1", "m2", "m3")
	c.pass(t, time.Minute)

	c.problems["m2"] = "it is full"
	c.pass(t, time.Minute)
	c.expect(t, "m1", "disk on m2: it is full")
	c.expect(t, "m3", "disk on m2: it is full")

	first := c.boards["m2"].All("m2")[0]
	c.pass(t, 5*time.Minute)
	later := c.boards["m2"].All("m2")[0]
	if later.Since != first.Since || !later.Observed.After(first.Observed) || later.Remedy.Text != "On m2, free some space" {
		t.Errorf("the finding was %+v, and is %+v", first, later)
	}

	c.problems["m2"] = ""
	c.pass(t, time.Minute)
	c.expect(t, "m1")
}

func TestCallsAtRestDoNotGrowWithTheCluster(t *testing.T) {
	names := strings.Fields("a b c d e f g h i j k l")
	c := newCluster(names...)
	c.pass(t, time.Minute)
	if calls := c.pass(t, 10*recheck); calls == 0 || calls > 10*len(names) {
		t.Errorf("%d machines made %d calls in 10 periods", len(names), calls)
	}
}

func TestRefreshDoesNotWaitForTheInterval(t *testing.T) {
	c := newCluster("m1", "m2", "m3")
	c.pass(t, time.Minute)
	c.now = c.now.Add(time.Second)
	c.problems["m2"], c.problems["m3"] = "it is full", "it is full"
	if err := c.boards["m1"].Refresh(t.Context(), Scope{Machines: []string{"m2"}}); err != nil {
		t.Fatal(err)
	}
	c.expect(t, "m1", "disk on m2: it is full")
}

func TestRestartedPeersLearnAndReplaceFindings(t *testing.T) {
	c := newCluster("m1", "m2")
	c.problems["m2"] = "it is full"
	c.pass(t, time.Minute)

	c.start("m1")
	if err := c.boards["m1"].Refresh(t.Context(), Scope{}); err != nil {
		t.Fatal(err)
	}
	c.expect(t, "m1", "disk on m2: it is full")

	c.problems["m2"] = ""
	c.start("m2")
	c.pass(t, tick)
	c.expect(t, "m1")
}

func TestFindingsOfAMachineThatIsAwayAreForgotten(t *testing.T) {
	c := newCluster("m1", "m2")
	c.problems["m2"] = "it is full"
	c.pass(t, time.Minute)

	c.away["m2"] = true
	c.pass(t, tick)
	c.expect(t, "m1")

	c.away["m2"] = false
	c.pass(t, tick)
	c.expect(t, "m1", "disk on m2: it is full")
}

func TestAMachineThatCannotBeCalledIsAFinding(t *testing.T) {
	for code, want := range map[connect.Code]struct {
		severity finding.Severity
		remedy   string
	}{
		connect.CodeUnavailable: {finding.Warning, "a firewall may block"},
		connect.CodeInternal:    {finding.Warning, ""},
	} {
		c := newCluster("m1", "m2")
		c.failures["m2"] = connect.NewError(code, errors.New("no"))
		c.pass(t, tick)

		got := c.boards["m1"].All("m1")
		if len(got) != 1 || got[0].Code != finding.ChecksUnavailable || got[0].Severity != want.severity {
			t.Fatalf("%v: %+v", code, got)
		}
		if text := got[0].Remedy.Text; !strings.Contains(text, want.remedy) || (want.remedy == "") != (text == "") {
			t.Errorf("%v: the remedy is %q", code, text)
		}
	}
}

func TestAllMachinesNameTheSameWrongClock(t *testing.T) {
	c := newCluster("m1", "m2", "m3")
	c.ahead["m2"], c.ahead["m3"] = -time.Hour, 2*time.Second
	c.pass(t, tick)
	for _, at := range []string{"m1", "m2", "m3"} {
		c.expect(t, at, "machine/m2: its clock is 1h0m0s behind those of other machines, which shifts schedules and certificates")
	}

	c.ahead["m2"] = 0
	c.pass(t, tick)
	for _, at := range []string{"m1", "m2", "m3"} {
		c.expect(t, at)
	}
}

func TestAMemberSpeaksOnlyForItselfAndWithinLimits(t *testing.T) {
	c := newCluster("m1", "m2")
	flood := &apiv1.Observations{TimeMs: c.now.UnixMilli()}
	own := &apiv1.Key{Kind: "Machine", Name: "m2"}
	flood.Findings = append(flood.Findings, &apiv1.Finding{Object: own, Rule: strings.Repeat("a", maxFindingSize+1)})
	flood.Findings = append(flood.Findings,
		&apiv1.Finding{Object: &apiv1.Key{Kind: "Machine", Name: "m1"}}, &apiv1.Finding{Object: &apiv1.Key{Kind: "Deployment", Name: "web"}})
	for range 2 * maxFindings {
		flood.Findings = append(flood.Findings, &apiv1.Finding{Object: own, Machine: "m1", Code: api.DiskFull})
	}
	if _, err := c.boards["m1"].Serve(t.Context(), "m2", &apiv1.ObserveRequest{Mine: flood}); err != nil {
		t.Fatal(err)
	}

	got := c.boards["m1"].All("m1")
	if len(got) != maxFindings || slices.ContainsFunc(got, func(f finding.Finding) bool { return f.Machine != "m2" || f.Code == "" }) {
		t.Errorf("m1 keeps %d findings, the first %+v", len(got), got[0])
	}
}

func TestOneFailedCallIsForgottenAfterTheNextRound(t *testing.T) {
	c := newCluster("m1", "m2", "m3", "m4")
	c.pass(t, time.Minute)

	c.failures["m2"] = connect.NewError(connect.CodeUnavailable, errors.New("no answer"))
	if err := c.boards["m1"].Refresh(t.Context(), Scope{All: true}); err != nil {
		t.Fatal(err)
	}
	c.expect(t, "m1", "the checks of m2 are not available: no new connection to its peer succeeds")

	delete(c.failures, "m2")
	c.pass(t, tick)
	c.expect(t, "m1")
}

func TestACheckThatDoesNotEndIsAFinding(t *testing.T) {
	c := newCluster("m1")
	running, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	c.boards["m1"].local.checks[0].Run = func(context.Context) ([]*apiv1.Finding, error) {
		close(running)
		<-release
		return nil, nil
	}

	ctx, cancel := context.WithCancel(t.Context())
	go func() { <-running; cancel() }()
	c.boards["m1"].Round(ctx)
	c.expect(t, "m1")

	c.mu.Lock()
	c.now = c.now.Add(longestLook)
	c.mu.Unlock()
	c.expect(t, "m1", "checks on m1: the check of the disk does not end, so the machine's other findings may be out of date")
}

func TestAStopNoticeLastsUntilTheMachineIsBack(t *testing.T) {
	const said = "machine/m2: it was shut down or rebooted in good order"
	c := newCluster("m1", "m2", "m3")
	c.pass(t, time.Minute)

	c.boards["m2"].AnnounceStop(t.Context(), true)
	c.expect(t, "m1")                       // it is still connected, or again
	c.away["m2"], c.away["m3"] = true, true // m3 crashes
	c.pass(t, time.Hour)
	c.expect(t, "m1", said)

	c.start("m2")
	c.away["m2"] = false
	c.pass(t, tick)
	c.expect(t, "m1")
}

func TestAStopNoticeDoesNotExplainALaterCrash(t *testing.T) {
	c := newCluster("m1", "m2")
	c.pass(t, time.Minute)
	b := c.boards["m1"]
	began := b.cfg.Now().Add(-time.Minute)

	c.boards["m2"].AnnounceStop(t.Context(), true)
	c.away["m2"] = true
	c.pass(t, time.Minute)
	b.Returned("m2", began)
	c.expect(t, "m1", "machine/m2: it was shut down or rebooted in good order")

	b.Returned("m2", b.cfg.Now()) // and gone again before the next round
	c.expect(t, "m1")
}

func TestNoticesDoNotDisplaceWorseFindings(t *testing.T) {
	many := func(context.Context) (found []*apiv1.Finding, _ error) {
		for range maxFindings {
			found = append(found, &apiv1.Finding{What: "output", Severity: finding.Notice.String()})
		}
		return append(found, &apiv1.Finding{What: "disk", Severity: finding.Critical.String()}), nil
	}
	b := New(Config{Checks: []Check{{Name: "all", Run: many}}, Now: time.Now})
	b.runChecks(t.Context(), "m1", &demand{})
	if first := b.report("m2").Findings[0]; first.What != "disk" {
		t.Errorf("the report begins with %v", first)
	}
}

func TestABrokenPathIsToldFromAFailedMachine(t *testing.T) {
	c := newCluster("m1", "m2", "m3")
	m1, since := c.boards["m1"], c.now
	m1.cfg.Machines = func(context.Context) (string, []string, error) { return "m1", []string{"m2"}, nil }
	broken := func(after time.Duration) bool {
		c.now = c.now.Add(after)
		if err := m1.Synchronize(t.Context()); err != nil {
			t.Fatal(err)
		}
		return len(m1.BrokenPath("m1", "m3", since)) > 0
	}

	if broken(time.Second) {
		t.Error("m2 has had no time to notice a failure")
	}
	if !broken(time.Minute) {
		t.Error("m2 still reaches m3")
	}
	if c.away["m3"] = true; broken(time.Second) {
		t.Error("nobody reaches m3")
	}
}
