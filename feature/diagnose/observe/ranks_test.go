package observe

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
)

// demote gives some machines the rank member.
func (c *cluster) demote(names ...string) {
	for _, b := range c.boards {
		b.cfg.Untrusted = func(machine string) bool { return slices.Contains(names, machine) }
	}
}

func TestAMemberIsBelievedOnlyAboutItsOwnWork(t *testing.T) {
	c := newCluster("m1", "m2")
	c.demote("m2")
	key := func(kind, name string) *apiv1.Key { return &apiv1.Key{Kind: kind, Namespace: "default", Name: name} }
	self := &apiv1.Key{Kind: "Machine", Name: "m2"}
	report := &apiv1.Observations{TimeMs: c.now.UnixMilli(), Findings: []*apiv1.Finding{
		{Object: key("Pod", "own"), What: "pod/own", Rule: "it is\x1b[2J\nslow\u202e", Figures: map[string]string{"a\x1b": "", "b": "\r"}},
		{Object: self, What: "disk on m1: full; disk", Rule: "fine", Figures: map[string]string{"otherEnd": "m1"}},
		{Object: key("Service", "db"), What: "service/db", Rule: "closed", Severity: "critical", Figures: map[string]string{"pod": "pod/own"}},

		{Object: key("Service", "m3"), Code: finding.PathBroken},
		{Object: key("Pod", "other"), What: "pod/other", Rule: "it is slow"},
		{Object: key("Service", "db"), What: "service/db", Rule: "closed", Figures: map[string]string{"pod": "pod/other"}},
		{Object: key("Pod", "own"), What: "pod/own", Rule: "refused", Figures: map[string]string{"from": "pod/a", "to": "pod/b"}},
	}}
	m1 := c.boards["m1"]
	if _, err := m1.Serve(t.Context(), "m2", &apiv1.ObserveRequest{Mine: report}); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, f := range m1.Credible(m1.All("m1"), func(key api.Key) string { return map[string]string{"own": "m2", "other": "m1"}[key.Name] }) {
		got = append(got, f.Sentence)
		for name, value := range f.Figures {
			if name == "otherEnd" || strings.ContainsAny(name+value, "\x1b\r") {
				t.Errorf("%s has the figure %q: %q", f.Object, name, value)
			}
		}
		if f.Severity == finding.Critical {
			t.Errorf("%s is critical", f.Object)
		}
	}
	want := []string{"pod/own: it is [2J slow ", "m2 reports: disk on m1: full; disk on m2: fine", "m2 reports: service/db: closed"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAMemberIsNoWitnessOfAPath(t *testing.T) {
	c := newCluster("m1", "m2", "m3")
	c.demote("m2")
	m1, since := c.boards["m1"], c.now
	m1.cfg.Machines = func(context.Context) (string, []string, error) { return "m1", []string{"m2"}, nil }

	c.now = c.now.Add(time.Minute)
	if err := m1.Synchronize(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := m1.BrokenPath("m1", "m3", since); len(got) > 0 {
		t.Error(got[0].Sentence)
	}
}

func TestMembersCannotOutvoteTheClockOfAManager(t *testing.T) {
	c := newCluster("m1", "m2", "m3")
	c.demote("m2", "m3")
	c.ahead["m2"], c.ahead["m3"] = time.Hour, time.Hour
	c.pass(t, time.Minute)

	var blamed []string
	for _, f := range c.boards["m1"].All("m1") {
		blamed = append(blamed, f.Object.Name)
	}
	if !slices.Equal(blamed, []string{"m2", "m3"}) {
		t.Errorf("the clocks of %v are called wrong", blamed)
	}
}

func TestAMemberLearnsNothingAboutOtherPodsAndStartsNoChecks(t *testing.T) {
	c, runs := newCluster("m1", "m2", "m3"), 0
	c.demote("m2")
	m1 := c.boards["m1"]
	m1.local = newLocal([]Check{{Every: time.Hour, Run: func(context.Context) ([]*apiv1.Finding, error) {
		runs++
		return []*apiv1.Finding{{What: "disk"}, {Object: &apiv1.Key{Kind: "Pod", Name: "web"}, Rule: "its output says: secret"}}, nil
	}}})
	c.pass(t, tick)

	for caller, want := range map[string]int{"m2": 1, "m3": 2} {
		c.now = c.now.Add(time.Second)
		got, err := m1.Serve(t.Context(), caller, &apiv1.ObserveRequest{Fresh: true})
		if err != nil || len(got.GetFindings()) != want {
			t.Errorf("%s gets %v, %v", caller, got, err)
		}
	}
	if runs != 2 {
		t.Errorf("the check has run %d times, want once by itself and once for the manager", runs)
	}
}

func TestOnlyManagersReportTheLoadOfADeployment(t *testing.T) {
	f := &apiv1.Finding{Object: &apiv1.Key{Kind: "Deployment", Name: "web"}, Code: "ScaleAtMax"}
	if manager, member := mayReport("m2", f, false), mayReport("m2", f, true); !manager || member {
		t.Errorf("a manager is believed: %v; a member: %v", manager, member)
	}
}
