package telemetry

import (
	"math"
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// maxBridged is the longest gap over which a machine's usage is carried. A power cut loses five minutes of history before the reboot.
const maxBridged = 10 * time.Minute

// bridge adds a machine's usage to the sums of the steps in which it measured nothing at all, if they are few and it had the object
// before and after. The sums would otherwise drop to the share of the other machines. A step that no machine has measured stays a gap.
// Requests are not carried, since visitors turn to another machine.
//
// stale reports that the machine had the object, and that its figures end too early to be carried to the present.
func (s sums) bridge(share []*apiv1.Series, step time.Duration) (stale bool) {
	valuesOf := func(name string) []float64 {
		i := slices.IndexFunc(share, func(series *apiv1.Series) bool { return series.GetName() == name })
		if i < 0 || len(share[i].GetValues()) != s.points {
			return nil
		}
		return share[i].GetValues()
	}

	gaps := gapsIn(valuesOf(ErrorRate)) // each step that a machine has measured has this rate, if only zero
	for _, name := range []string{CPU, Memory, Received, Sent, DiskUsed, DiskSize} {
		values := valuesOf(name)
		if values == nil {
			continue
		}

		for _, g := range gaps {
			carried := min(max(g.lowerEdge(values), 0), maxValue)
			switch {
			case math.IsNaN(carried):
			case time.Duration(g.end-g.first)*step > maxBridged:
				stale = stale || (g.end == s.points && math.IsNaN(values[g.end-1]))
			default:
				g.fill(s.values[name], values, carried)
			}
		}
	}
	return stale
}

// gap is a run of steps without a value, from first to before end. A step with a value precedes it.
type gap struct{ first, end int }

func gapsIn(values []float64) (list []gap) {
	for i := 1; i < len(values); i++ {
		switch last := len(list) - 1; {
		case !math.IsNaN(values[i]):
		case !math.IsNaN(values[i-1]):
			list = append(list, gap{i, i + 1})
		case last >= 0:
			list[last].end++
		}
	}
	return list
}

// lowerEdge returns the lower of the values on both sides, or NaN if one is missing. A gap that reaches the present has only one side.
func (g gap) lowerEdge(values []float64) float64 {
	if g.end == len(values) {
		return values[g.first-1]
	}
	return min(values[g.first-1], values[g.end])
}

// fill adds a value to the sums of the steps in which a machine has none of its own.
func (g gap) fill(sum, own []float64, value float64) {
	for i := g.first; i < g.end; i++ {
		if math.IsNaN(own[i]) {
			sum[i] += value
		}
	}
}
