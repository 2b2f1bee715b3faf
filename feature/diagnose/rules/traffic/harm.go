package traffic

import (
	"fmt"
	"slices"
	"strconv"

	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/lifecycle/finding"
)

// failing returns a harm for each route whose pods fail with one of some results. describe gives the reason and the remedy.
func (s Site) failing(describe func(Route, Verdict) (string, finding.Remedy), results ...traffic.Result) (list []finding.Finding) {
	for _, r := range s.Routes {
		v := r.Verdict()
		if !slices.Contains(results, v.Result) {
			continue
		}

		f, who := r.harm(v.Result), "some of its pods"
		f.Figures["failingPods"] = strconv.Itoa(len(v.Pods))
		switch {
		case len(v.Pods) == 1:
			who, f.Pod = v.Pods[0].Name, v.Pods[0].Name
		case v.down:
			who = "its pods"
		}
		if at := v.Pods[0].Machine; v.Result == traffic.Unreachable && at != s.Machine {
			f.Unreached, f.Figures["podMachine"] = []string{at}, at
		}
		if !slices.ContainsFunc(s.Routes, func(other Route) bool { return !other.isOut() }) {
			f.Severity = finding.Critical
		}

		reason, remedy := describe(r, v)
		f.Sentence, f.Remedy = fmt.Sprintf("requests for %s fail at %s: %s", r.Path, who, reason), remedy
		list = append(list, f)
	}
	return list
}

// harm begins a warning about a route. Its sentence must have no counts, because each change of that is sent to all machines.
func (r Route) harm(result traffic.Result) finding.Finding {
	t := r.tally(r.Pods...)
	f := finding.Finding{
		Object: r.Site, Severity: finding.Warning, Symptom: symptomOf(result), Effect: fmt.Sprintf("requests to %s fail", r.Site),
		Details: finding.Details{Backends: r.Backends},
		Figures: map[string]string{
			"path": r.Path, "cause": string(result), "pods": strconv.Itoa(r.Ready),
			"requests": strconv.Itoa(t.served + t.failed), "failed": strconv.Itoa(t.failed),
		},
	}
	if result == traffic.Timeout {
		f.Figures["timeout"] = r.Timeout.String()
	}
	return f
}

// symptomOf returns 0 for a failure that is its own cause.
func symptomOf(result traffic.Result) finding.Symptoms {
	switch result {
	case traffic.Refused:
		return finding.Refused
	case traffic.Unreachable:
		return finding.Unreachable
	case traffic.Timeout, traffic.Abandoned:
		return finding.Slow
	case traffic.ServerError, traffic.Closed:
		return finding.Failing
	}
	return 0
}
