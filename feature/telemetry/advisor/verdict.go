package advisor

import (
	"fmt"
	"math"
	"slices"

	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/lifecycle/finding"
)

const (
	// maxComparisons bounds the rounds of each kind that are kept for a trial. Only those with requests count.
	maxComparisons = 4096
	// lastWords is the number of a revision's last requests that show whether it was failing when it went.
	lastWords = 20
)

// comparison holds the attempts of one round at the pods of the revision on trial, and at those of the previous one.
type comparison struct {
	newest, previous traffic.Counts
	hearsay          bool // a member has reported further ones
}

// compare sorts the attempts of a round by revision. It leaves out hearsay, pods that were changing, and other revisions.
func compare(list []telemetry.Requests, s subject) (c comparison) {
	for _, r := range list {
		switch {
		case r.Hearsay:
			c.hearsay = true
		case r.Revision <= 0:
		case r.Revision == s.trial.Revision:
			c.newest = c.newest.Plus(r.Counts)
		case slices.Contains(s.sides.previous, r.Revision):
			c.previous = c.previous.Plus(r.Counts)
		}
	}
	return c
}

// evidence holds the rounds of a trial. In its lists, the latest is the last.
//
// Rounds in which both revisions serve allow a fine comparison, since a broken database or a visitor who asks for a broken page hits
// both. Once the previous revision has gone, as it soon does with one pod, only a revision that has all but stopped answering fails.
type evidence struct {
	// shared holds the rounds in which both revisions had ready pods and requests.
	shared []comparison
	// alone holds the attempts at the newest revision in each round since the previous one last had a ready pod.
	alone []traffic.Counts
	// before holds the attempts at the previous revision in the minute before the trial, and previous those of each round since.
	before   traffic.Counts
	previous []traffic.Counts

	hearsay bool // of any round
}

// add adds a round, with the pods at its beginning and at its end.
func (e *evidence) add(c comparison, from, to sides) {
	e.hearsay = e.hearsay || c.hearsay
	if c.previous.Requests > 0 {
		e.previous = appendBounded(e.previous, c.previous)
	}

	both := from.newestReady && to.newestReady && from.previousReady && to.previousReady
	if both && c.newest.Requests > 0 && c.previous.Requests > 0 {
		e.shared = appendBounded(e.shared, c)
	}

	if from.previousReady || to.previousReady {
		e.alone = nil
	} else if c.newest.Requests > 0 {
		e.alone = appendBounded(e.alone, c.newest)
	}
}

func appendBounded[T any](list []T, item T) []T {
	return append(list[max(len(list)+1-maxComparisons, 0):], item)
}

// failure returns why the revision on trial has failed, or "".
func (e *evidence) failure() string {
	const format = "its pods failed %s, and those of the previous revision %s"
	if all, even := e.sideBySide(); traffic.FailsClearlyMore(even.newest, even.previous) {
		return fmt.Sprintf(format, share(all.newest), share(all.previous))
	}

	newest, rounds := latest(e.alone, traffic.Enough)
	previous, previousRounds := e.baseline(traffic.Enough)
	last, _ := e.baseline(lastWords)
	if newest.ErrorRate() < 0.9 || last.ErrorRate() >= 0.1 || !traffic.FailsClearlyMore(newest, previous) {
		return ""
	}
	if successes(newest, rounds) > successes(previous, previousRounds)/10 { // a flood of failing requests, beside the usual ones
		return ""
	}
	return fmt.Sprintf(format, share(newest), share(previous))
}

// sideBySide sums up the fewest latest shared rounds that have enough requests. In even, the busier side of each round is scaled down
// to the other. Otherwise a fault of both would weigh more on the revision that had more pods at the time.
func (e *evidence) sideBySide() (all, even comparison) {
	var requests int64
	var newest, previous float64 // failures
	for _, c := range slices.Backward(e.shared) {
		all.newest, all.previous = all.newest.Plus(c.newest), all.previous.Plus(c.previous)

		n := min(c.newest.Requests, c.previous.Requests)
		requests += n
		newest += float64(n) * c.newest.ErrorRate()
		previous += float64(n) * c.previous.ErrorRate()
		if requests >= traffic.Enough {
			break
		}
	}

	even.newest = traffic.Counts{Requests: requests, Failed: int64(math.Round(newest))}
	even.previous = traffic.Counts{Requests: requests, Failed: int64(math.Round(previous))}
	return all, even
}

// baseline is like [latest] for the previous revision, and reaches back before the trial if necessary.
func (e *evidence) baseline(requests int64) (sum traffic.Counts, rounds int) {
	sum, rounds = latest(e.previous, requests)
	if sum.Requests < requests {
		return sum.Plus(e.before), rounds + roundsIn(traffic.Memory)
	}
	return sum, rounds
}

// latest sums up the fewest latest rounds that have a number of requests, or else all.
func latest(list []traffic.Counts, requests int64) (sum traffic.Counts, rounds int) {
	for rounds < len(list) && sum.Requests < requests {
		rounds++
		sum = sum.Plus(list[len(list)-rounds])
	}
	return sum, rounds
}

// successes returns the successful requests in each round.
func successes(c traffic.Counts, rounds int) float64 {
	return float64(c.Requests-c.Failed) / float64(rounds)
}

func share(c traffic.Counts) string {
	return fmt.Sprintf("%d of %d requests (%.1f%%)", c.Failed, c.Requests, 100*c.ErrorRate())
}

// problems says why the revisions have not been compared side by side, if they have not.
func (e *evidence) problems(s subject) []problem {
	_, even := e.sideBySide()
	p := problem{key: s.key, code: deployment.CodeNotJudged, severity: finding.Warning}
	switch {
	case !s.routed:
		p.why, p.remedy = "only sites count requests, and none leads to its pods", "add a Site, or remove spec.rollbackOnErrors"
	case s.isolated:
		p.why, p.remedy = cutOff, seeMachines
	case even.newest.Requests >= traffic.Enough:
		return nil
	case e.hearsay:
		p.why = "too few requests remain without those that machines of the rank member pass to other machines"
		p.remedy = "send the visitors to managers"
	default:
		p.severity = finding.Notice
		p.why = fmt.Sprintf("it has had %d of the %d requests that it needs beside the previous one", even.newest.Requests, traffic.Enough)
		p.remedy = fmt.Sprintf("to give it time, keep a rollout at a part of the pods, as with `peer roll %s 50%%`", s.key)
		if !s.sides.previousReady {
			p.remedy = "to give the next revision time, roll it out to only a part of the pods first"
		}
	}

	if s.routed && !s.isolated && !s.sides.previousReady {
		p.why += fmt.Sprintf("; it can still go back if nearly all its requests fail, and the previous one has served %d", traffic.Enough)
	}
	if newest, _ := latest(e.alone, traffic.Enough); newest.Requests >= lastWords && newest.ErrorRate() >= 0.9 {
		p.severity, p.why = finding.Warning, p.why+"; so far its pods have failed "+share(newest)
		if last, _ := e.baseline(lastWords); last.ErrorRate() < 0.1 { // otherwise the fault is elsewhere
			p.remedy = fmt.Sprintf("to go back now, run `peer rollback %s`", s.key)
		}
	}
	p.why = fmt.Sprintf("revision %d is not judged by its requests; %s", s.trial.Revision, p.why)
	return []problem{p}
}
