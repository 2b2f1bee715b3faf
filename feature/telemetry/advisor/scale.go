package advisor

import (
	"math"
	"slices"
	"time"

	"starling.dev/starling/kinds/deployment"
)

const (
	// window is the length of a round.
	window = 5 * time.Second
	// averaged is the number of rounds whose mean is the current load.
	averaged = 3
	// upAfter is the number of rounds between a change and the next increase.
	upAfter = 2
	// tolerance is the share by which the load of a pod may differ from its target, in either direction.
	tolerance = 0.1
)

// load is the load of all pods of a deployment in one round, in the unit of its target.
type load struct {
	pods int64 // the desired number, during the round
	// least is certain: only it adds pods. most includes doubtful figures, and is infinite if some are missing: only it removes pods.
	least, most float64
}

// decision is a number of pods, and the load that asks for it.
type decision struct {
	pods int64
	load float64
}

// decide returns the number of pods after some rounds, of which there is at least one. The latest is the last.
//
// It adds pods as soon as the mean load is above the tolerance. It removes those that were not needed at any time during DownAfter,
// and leaves enough that the highest load of that time is below the target by the tolerance. So one change never calls for its opposite.
func decide(s deployment.Scale, rounds []load) decision {
	current := rounds[len(rounds)-1].pods
	steady := 0 // the rounds since the number last changed
	for steady < len(rounds) && rounds[len(rounds)-1-steady].pods == current {
		steady++
	}

	now, target := mean(rounds, func(l load) float64 { return l.least }), float64(s.Target)
	if overloaded(s, current, now) && steady >= upAfter && current < s.Max {
		return decision{podsFor(s, now/target), now}
	}

	quiet := roundsIn(s.DownAfter)
	if steady < quiet {
		return decision{current, now}
	}
	peak := now
	for end := len(rounds) - quiet + 1; end <= len(rounds); end++ {
		peak = max(peak, mean(rounds[:end], func(l load) float64 { return l.most }))
	}
	return decision{min(podsFor(s, peak/(target*(1-tolerance))), current), peak}
}

func overloaded(s deployment.Scale, pods int64, load float64) bool {
	return load > float64(pods*s.Target)*(1+tolerance)
}

// podsFor rounds a number of pods up, within the bounds. It may be infinite.
func podsFor(s deployment.Scale, pods float64) int64 {
	return int64(min(max(math.Ceil(pods), float64(s.Min)), float64(s.Max)))
}

// mean returns the mean of a figure over the last rounds.
func mean(rounds []load, figure func(load) float64) (sum float64) {
	rounds = rounds[max(len(rounds)-averaged, 0):]
	for _, l := range rounds {
		sum += figure(l)
	}
	return sum / float64(len(rounds))
}

func roundsIn(d time.Duration) int { return int((d + window - 1) / window) }

// withRound appends a round, and drops those that no decision needs any more.
func withRound(s deployment.Scale, rounds []load, l load) []load {
	return slices.Delete(append(rounds, l), 0, max(len(rounds)+1-roundsIn(s.DownAfter)-averaged, 0))
}
