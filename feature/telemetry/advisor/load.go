package advisor

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/lifecycle/finding"
)

// doubt says why a round's figures don't show the whole load, in the words of a finding. The zero value is no doubt.
type doubt struct{ why, remedy string }

const (
	cutOff      = "the machine that decides can't reach a majority of the voters"
	seeMachines = "see `peer get machines`, and remove those that are gone"
)

// loadOf returns the load of a deployment in a round.
func loadOf(s subject, r telemetry.Result) (l load, d doubt) {
	if s.scale.ByCPU {
		l, d = cpuOf(s, r)
	} else {
		l, d = requestsOf(s, r)
	}

	l.pods = s.replicas
	if s.isolated && d.why == "" {
		l.most, d = math.Inf(1), doubt{"it keeps at least its current pods, because " + cutOff, seeMachines}
	}
	if !slices.ContainsFunc(s.pods, func(p pod) bool { return p.ready }) {
		l.most = math.Inf(1) // the load does not reach the pods, and will be back with them
	}
	return l, d
}

func cpuOf(s subject, r telemetry.Result) (l load, d doubt) {
	for _, p := range s.pods {
		milli, gap := r.CPU(p.key, p.machine)
		if gap != "" && p.machine != "" {
			l.most, d = math.Inf(1), unanswered(p.machine, gap)
		}

		l.most += float64(milli)
		if p.warm {
			l.least += float64(milli)
		}
	}
	return l, d
}

func requestsOf(s subject, r telemetry.Result) (l load, d doubt) {
	member := ""
	for _, one := range r.Requests(s.key) {
		l.most += one.Load
		if one.Hearsay {
			member = one.Machine
		} else {
			l.least += one.Load
		}
	}

	switch gaps := r.Gaps(); {
	case !s.routed:
		l.most = math.Inf(1)
		d = doubt{"it does not scale, because only sites count requests, and none leads to its pods", "add a Site, or scale by spec.scale.cpu"}
	case len(gaps) > 0:
		first := slices.Min(slices.Collect(maps.Keys(gaps)))
		l.most, d = math.Inf(1), unanswered(first, gaps[first])
	case overloaded(s.scale, s.replicas, l.most) && !overloaded(s.scale, s.replicas, l.least):
		d = doubt{
			fmt.Sprintf("it gets no more pods for the requests that %s passes to other machines, because that has the rank member", member),
			"send the visitors to managers, or scale by spec.scale.cpu",
		}
	}
	return l, d
}

func unanswered(machine, gap string) doubt {
	return doubt{
		fmt.Sprintf("it keeps at least its current pods, because %s %s", machine, gap),
		fmt.Sprintf("see `peer why machine/%s`, and remove the machine if it is gone", machine),
	}
}

// figure describes the load behind a decision.
func figure(s subject, d decision) string {
	amount, target := fmt.Sprintf("%.1f requests per second", d.load), fmt.Sprint(s.scale.Target)
	if s.scale.ByCPU {
		amount, target = fmt.Sprintf("%.0fm of cpu", d.load), api.FormatCPU(s.scale.Target)
	}
	if d.pods < s.replicas {
		amount = fmt.Sprintf("at most %s for %s", amount, s.scale.DownAfter)
	}
	return fmt.Sprintf("the load was %s, and the target is %s for each pod", amount, target)
}

// problem is a finding about a deployment.
type problem struct {
	key               api.Key
	code, why, remedy string
	severity          finding.Severity
}

// problemsOf returns what keeps the number of a deployment's pods from following its load.
func problemsOf(s subject, rounds []load, d doubt) (list []problem) {
	add := func(code, why, remedy string) {
		list = append(list, problem{s.key, code, why, remedy, finding.Warning})
	}

	if d.why != "" {
		add(deployment.CodeLoadUnknown, d.why, d.remedy)
	}
	if now := mean(rounds, func(l load) float64 { return l.least }); s.replicas == s.scale.Max && overloaded(s.scale, s.replicas, now) {
		rule := fmt.Sprintf("it needs more pods than the %d of spec.scale.max: %s", s.replicas, figure(s, decision{s.replicas, now}))
		add(deployment.CodeScaleAtMax, rule, fmt.Sprintf("raise max, or the target if the pods can bear it, with `peer edit %s`", s.key))
	}
	return list
}
