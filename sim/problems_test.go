package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// problems returns the warnings and worse that a machine sees: the severity, the ID, and the number of affected objects.
func (m *machine) problems(observed ...finding.Finding) (lines []string) {
	if m.w.violation != nil {
		return []string{m.w.violation.Error()}
	}

	x := explain.NewExamination(explain.New(m.core, explain.Input{Now: m.clock(), Observed: observed}))
	for !x.Done() {
		x.Next()
	}
	for _, p := range explain.Problems(x.Explainer, x.Seen) {
		if p.Severity >= finding.Warning {
			lines = append(lines, fmt.Sprintf("%s %s %d", p.Severity, p.ID(), len(p.Affected)))
		}
	}
	return lines
}

const threeWebs = "{kind: Deployment, name: web, spec: {replicas: 3, " + webContainers + "}}\n---\n"

func TestEachProblemIsListedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		specs string
		want  []string
	}{
		"all is well": {threeWebs + webSite, nil},
		"a missing image": {
			strings.Replace(threeWebs, "hello", "missing", 1) + webSite,
			[]string{"critical deployment/web:ImageNotFound 3", "critical site/shop:RouteDown 0"},
		},
		"a crash loop": {strings.Replace(threeWebs, "hello", "crash", 1), []string{"critical deployment/web:ContainerExited 3"}},
		"a failed job": {
			`{kind: Job, name: j, spec: {retries: 0, containers: {app: {image: "localhost/crash:1"}}}}`, []string{"critical job/j:JobFailed 0"},
		},
	} {
		s := newScenario(t, 3, c.specs)
		s.runFor(time.Minute)
		for range 5 { // between retries too
			for _, m := range s.machines {
				if got := m.problems(); !slices.Equal(got, c.want) {
					t.Fatalf("%s: %s sees %q, want %q", name, m.name, got, c.want)
				}
			}
			s.runFor(7 * time.Second)
		}
	}
}

func TestFindingsOfPodsAreOneProblem(t *testing.T) {
	s := newScenario(t, 3, threeWebs+webSite)
	s.runFor(time.Minute)

	var observed []finding.Finding
	for _, o := range s.machines[0].core.Objects("Pod") {
		observed = append(observed, finding.Finding{
			Object: o.Key, Code: "PortClosed", Severity: finding.Critical, Machine: o.Status().String("status.machine"), Sentence: o.Key.Name,
		})
	}
	if got, want := s.machines[0].problems(observed...), []string{"critical deployment/web:PortClosed 3"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASilentMachineIsOneProblem(t *testing.T) {
	s := newScenario(t, 3, `{kind: Deployment, name: agent, spec: {onLoss: wait, `+plain+"}}")
	s.runFor(time.Minute)
	host := s.hosts()[0]
	host.cutPower()
	s.runFor(time.Minute)

	want := []string{"critical machine/" + host.name + ":MachineSilent 1"}
	if got := s.other(host).problems(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// problem returns the problem with an ID that a machine sees.
func (s scenario) problem(t *testing.T, at *machine, id string) finding.Problem {
	t.Helper()
	x := explain.NewExamination(at.explainer())
	for !x.Done() {
		x.Next()
	}
	for _, p := range explain.Problems(x.Explainer, x.Seen) {
		if p.ID() == id {
			return p
		}
	}
	t.Fatalf("%s sees %q, want %s", at.name, at.problems(), id)
	return finding.Problem{}
}

func TestAFailureKeepsItsTime(t *testing.T) {
	s := newScenario(t, 3, threeWebs+`{kind: Job, name: j, spec: {retries: 0, containers: {app: {image: "localhost/crash:1"}}}}`)
	s.runFor(2 * time.Minute)
	m := s.machines[0]
	edited := m.clock()
	s.apply(m, strings.Replace(strings.TrimSuffix(threeWebs, "---\n"), "hello", "crash", 1))
	s.runFor(3 * time.Minute)

	const failed, back = "job/j:JobFailed", "deployment/web:RolledBack"
	first := map[string]time.Time{failed: s.problem(t, m, failed).Since, back: s.problem(t, m, back).Since}
	if first[failed].IsZero() || first[failed].After(edited) || first[back].Before(edited) {
		t.Errorf("the problems began at %v, and the edit was at %v", first, edited)
	}

	for _, other := range s.machines {
		other.kill()
		other.restartIfDown()
		s.runFor(time.Minute)
	}
	for _, change := range []func(*machine){(*machine).cutPower, (*machine).start} { // m loses its majority, and regains it
		change(s.machines[1])
		change(s.machines[2])
		s.runFor(2 * time.Minute)
	}
	for id, want := range first {
		if got := s.problem(t, m, id).Since; !got.Equal(want) {
			t.Errorf("%s began at %v, and after restarts at %v", id, want, got)
		}
	}
}

func TestARetryIsNotTheBeginningOfAProblem(t *testing.T) {
	for image, id := range map[string]string{"crash": "deployment/web:ContainerExited", "missing": "deployment/web:ImageNotFound"} {
		s := newScenario(t, 3, strings.Replace(threeWebs, "hello", image, 1))
		s.runFor(time.Minute)
		m := s.machines[0]
		begun := m.clock()
		for range 20 {
			s.runFor(7 * time.Second)
			if since := s.problem(t, m, id).Since; since.After(begun) {
				t.Fatalf("%s was there at %v, but is said to have begun at %v", id, begun, since)
			}
		}
	}
}

func TestAMissingMajorityIsOneProblem(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: j, spec: {retries: 0, containers: {app: {image: "localhost/crash:1"}}}}`)
	s.runFor(time.Minute)
	m := s.machines[0]
	for _, other := range s.machines[1:] {
		other.cutPower()
	}
	s.runFor(time.Minute)

	got := slices.DeleteFunc(m.problems(), func(line string) bool { return !strings.Contains(line, "NoMajority") })
	if want := []string{"critical machine/" + m.name + ":NoMajority 1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnEditThatKeepsAPodDownOffersItsRollback(t *testing.T) {
	const containers = `containers: {app: {image: "localhost/crash:1"}}`
	for key, spec := range map[string]string{
		"pod/app":        "{kind: Pod, name: app, spec: {" + containers + "}}",
		"deployment/app": "{kind: Deployment, name: app, spec: {" + containers + "}}",
	} {
		s := newScenario(t, 3, spec)
		s.runFor(time.Minute)
		m := s.machines[0]
		s.apply(m, strings.Replace(spec, "crash", "missing", 1))
		s.runFor(time.Minute)

		if got := s.problem(t, m, key+":DownAndWaits").Remedy; got.Command != "peer rollback "+key {
			t.Errorf("%s: the remedy is %+v", key, got)
		}
	}
}

func TestAnExaminationDoesNotMissPodsThatAreReplacedMeanwhile(t *testing.T) {
	elsewhere := strings.ReplaceAll(web+webService, ", spec:", ", namespace: shop, spec:")
	s := newScenario(t, 3, web+webService+elsewhere)
	s.runFor(time.Minute)
	at := s.machines[0]
	x := explain.NewExamination(at.explainer())
	x.Findings(keyOf(t, "service/front"))

	s.apply(at, strings.Replace(elsewhere, "name: web,", "name: next,", 1))
	s.write(at, peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "deployment/shop/web")})
	s.runFor(time.Minute)
	if found := x.Findings(keyOf(t, "service/shop/front")); len(found) > 0 {
		t.Errorf("the service has a new pod, and yet: %+v", found)
	}
}
