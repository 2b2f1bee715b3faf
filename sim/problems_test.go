package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/finding"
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
