package sleep

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

// Changed signals that the findings have changed.
func (s *Sleeper) Changed() <-chan struct{} { return s.changed }

// Findings tells which pods sleep, and which can't sleep or wake.
func (s *Sleeper) Findings(context.Context) ([]finding.Finding, error) {
	var list []finding.Finding
	s.mu.Lock()
	for _, t := range s.pods {
		if f := findingOf(t.currentPlan(), t.current()); f.Code != "" {
			list = append(list, f)
		}
	}
	s.mu.Unlock()

	slices.SortFunc(list, func(a, b finding.Finding) int { return a.Object.Compare(b.Object) })
	return list, nil
}

// findingOf returns the finding about a pod. It has no code if there is nothing to say.
func findingOf(p plan, r report) finding.Finding {
	f := finding.Finding{Object: p.object.Key, Severity: finding.Notice}
	switch {
	case r.failure != "" && r.Phase != Awake:
		f.Code, f.Severity, f.Sentence = pod.SleepFailed, finding.Critical, "it can't wake: "+r.failure
		f.Explains = finding.Slow | finding.Refused | finding.Unreachable
		f.Remedy = finding.Run("Its machine keeps trying. Run %s there.", "peer doctor")
	case r.failure != "":
		f.Code, f.Severity, f.Sentence = pod.SleepFailed, finding.Warning, "it can't sleep: "+r.failure
		f.Remedy = finding.Run("Correct that on its machine, or remove spec.sleep with %s.", "peer edit "+pod.Owner(p.object))
	case r.awaits != "":
		f.Code, f.Layer, f.Explains = pod.WakeSlow, finding.Cause, finding.Slow
		f.Sentence = fmt.Sprintf("it began to wake over %d seconds ago; connections still wait: %s", slowWake/time.Second, r.awaits)
		f.Remedy = finding.Run("Read its output with %s. If it always starts this slowly, remove spec.sleep.", "peer logs "+f.Object.String())
	case r.Phase == Asleep:
		f.Code, f.Sentence, f.Since = pod.Asleep, "it is asleep; the next connection wakes it", r.since
		f.Phase = "asleep"
	case r.keptBy != "":
		f.Code, f.Sentence = pod.KeptAwake, "it stays awake, because "+r.keptBy
	}
	return f
}
