package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

func TestWhyNamesAReadinessThatComesAndGoes(t *testing.T) {
	s := newScenario(t, 3, `{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/hello:1", probes: {readiness: {tcp: 80}}}}}}`)
	at := s.hosts()[0]
	probes := func(passes ...bool) string {
		for _, ready := range passes {
			o := podAt(at)
			report := pod.Report{Ready: ready, Code: api.ReadinessFailed, Message: "no answer within 1s"}
			health := pod.Health{Generation: pod.Generation(o.Status(), "app"), Report: report}
			at.post(engine.Probed{Key: o.Key, ID: o.ID, Container: "app", Health: health})
			s.runFor(20 * time.Second)
		}
		return s.why(s.machines[1], "pod/p")
	}

	says(t, probes(false, true), "converged", "!ReadinessLost") // it only started slowly
	says(t, probes(false, true), "notice ReadinessLost", "no answer within 1s", "overloaded")
	says(t, probes(false, true, false, true), "warning ReadinessLost", "3 times")
	s.runFor(10 * time.Minute)
	says(t, probes(), "converged", "!ReadinessLost")
}

func TestWhyNamesTheLockThatKeepsAPodFromListening(t *testing.T) {
	s := newScenario(t, 3, `{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/hello:1", `+
		`probes: {readiness: {http: ":80/"}}}}}}`)
	at := s.hosts()[0]
	o := podAt(at)
	report := pod.Report{Code: api.ReadinessFailed, Message: "connect: connection refused"}
	health := pod.Health{Generation: pod.Generation(o.Status(), "app"), Report: report}
	at.post(engine.Probed{Key: o.Key, ID: o.ID, Container: "app", Health: health})
	s.runFor(20 * time.Second)
	says(t, s.why(at, "pod/p"), "!a lock")

	lock := finding.Finding{
		Object: o.Key, Machine: o.Status().String("status.machine"), Observed: at.clock(), Code: pod.AwaitsLock, Severity: finding.Notice,
		Layer: finding.Cause, Explains: finding.Slow, Sentence: "it waits for a lock", Remedy: finding.Advise("Free it."),
	}
	says(t, s.why(at, "pod/p", lock), "the likely cause: it waits for a lock. Free it.")
}

func TestASlowStartIsNoProblemAtFirst(t *testing.T) {
	for name, c := range map[string]struct {
		probes []bool
		wait   time.Duration
		want   int
	}{
		"it starts":             {[]bool{false}, 5 * time.Second, 0},
		"it never gets ready":   {[]bool{false}, 3 * time.Minute, 1},
		"it lost its readiness": {[]bool{true, false}, 5 * time.Second, 1},
	} {
		s := newScenario(t, 3, `{kind: Pod, name: p, spec: {containers: {app: {image: "localhost/hello:1", probes: {readiness: {tcp: 80}}}}}}`)
		at := s.hosts()[0]
		for _, ready := range c.probes {
			o := podAt(at)
			health := pod.Health{Generation: pod.Generation(o.Status(), "app"), Report: pod.Report{Ready: ready, Code: api.ReadinessFailed}}
			at.post(engine.Probed{Key: o.Key, ID: o.ID, Container: "app", Health: health})
			s.runFor(c.wait)
		}

		s.problem(t, at, "pod/p:ReadinessFailed")
		if got := at.problems(); len(got) != c.want {
			t.Errorf("%s: the problems are %q", name, got)
		}
	}
}
