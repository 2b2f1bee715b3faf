package metrics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// knownFor limits how late a scrape shows a problem that begins or ends by the passing of time alone.
const knownFor = time.Minute

// knownProblems keeps the problems between the scrapes of a cluster at rest, since finding them evaluates every object. It is not for
// concurrent use.
type knownProblems struct {
	list  []finding.Problem
	basis []string
	at    time.Time
}

// of returns the problems, and calls find unless they were found lately on the same basis.
func (k *knownProblems) of(
	ctx context.Context, basis []string, now time.Time, find func(context.Context) ([]finding.Problem, error),
) ([]finding.Problem, error) {
	if now.Sub(k.at) < knownFor && slices.Equal(basis, k.basis) {
		return k.list, nil
	}

	list, err := find(ctx)
	if err == nil {
		*k = knownProblems{list, basis, now}
	}
	return list, err
}

// basisOf describes the sources of problems: the log, the machines that answer, and their findings.
func basisOf(entries int64, members []peer.MemberInfo, observed []finding.Finding) []string {
	basis := []string{fmt.Sprint(entries)}
	for _, m := range members {
		basis = append(basis, fmt.Sprintln(m.Name, m.Alive))
	}
	for _, f := range observed {
		basis = append(basis, fmt.Sprintln(f.Machine, f.Object, f.Code, f.Severity, f.Check))
	}
	slices.Sort(basis)
	return basis
}
