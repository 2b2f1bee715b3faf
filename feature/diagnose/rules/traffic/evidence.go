package traffic

import (
	"fmt"
	"slices"
	"strconv"

	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/lifecycle/finding"
)

// frequent returns the two most frequent outcomes with some results, summed over the pods. Each has occurred minFailures times.
func (r Route) frequent(results ...traffic.Result) []traffic.Outcome {
	return mostFrequent(r.outcomes(results...))
}

func mostFrequent(outcomes []traffic.Outcome) (list []traffic.Outcome) {
	for _, o := range outcomes {
		isSame := func(known traffic.Outcome) bool {
			return known.Result == o.Result && known.Status == o.Status && known.Request == o.Request
		}
		if i := slices.IndexFunc(list, isSame); i >= 0 {
			list[i].Count += o.Count
		} else {
			list = append(list, o)
		}
	}

	list = slices.DeleteFunc(list, func(o traffic.Outcome) bool { return o.Count < minFailures })
	slices.SortStableFunc(list, func(a, b traffic.Outcome) int { return b.Count - a.Count })
	return list[:min(len(list), 2)]
}

func (r Route) outcomes(results ...traffic.Result) []traffic.Outcome {
	all := slices.Clone(r.Own)
	for _, p := range r.Pods {
		all = append(all, p.Outcomes...)
	}
	return slices.DeleteFunc(all, func(o traffic.Outcome) bool { return !slices.Contains(results, o.Result) })
}

// served counts the recent successes.
func (r Route) served() int { return r.tally(r.Pods...).served }

// evidence returns a remark about an outcome.
func (r Route) evidence(o traffic.Outcome, format string, args ...any) finding.Finding {
	f := finding.Finding{
		Object: r.Site, Layer: finding.Evidence, Sentence: fmt.Sprintf(format, args...), Figures: map[string]string{"path": r.Path},
	}
	if o.Status != 0 {
		f.Figures["status"] = strconv.Itoa(o.Status)
	}
	if o.Request != "" {
		f.Figures["request"] = o.Request
	}
	return f
}
