package main

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/job"
)

// scheduledTime returns the name of the run that a pod of the job belongs to, as in 20270108t0730. For another name, it returns that.
func scheduledTime(pod string) string {
	if name := regexp.MustCompile(`\d{8}t\d{4}`).FindString(pod); name != "" {
		return name
	}
	return pod
}

// statesOfRuns returns the state of each run that a job's status lists, by name.
func statesOfRuns(status api.Fields) map[string]string {
	states := map[string]string{}
	for _, name := range status.Keys("status.runs") {
		states[name] = status.String(api.Child("status.runs", name) + ".state")
	}
	return states
}

// successes remembers the runs of the job that a machine has shown as succeeded. The zero value knows none.
type successes struct {
	mu sync.Mutex // guards shownBy
	// shownBy lists the machines, by the name of the run.
	shownBy map[string][]int
}

// observe records the states that a machine shows now, and returns the successes that it has revoked. A machine that has lost its
// latest changes may show such a run as open until it has caught up.
func (s *successes) observe(machine int, states map[string]string) (wrong []error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shownBy == nil {
		s.shownBy = map[string][]int{}
	}

	for _, name := range slices.Sorted(maps.Keys(states)) {
		state, wasShown := states[name], slices.Contains(s.shownBy[name], machine)
		switch {
		case state == job.Succeeded && !wasShown:
			s.shownBy[name] = append(s.shownBy[name], machine)
		case wasShown && (state == job.Failed || state == job.Replaced):
			wrong = append(wrong, fmt.Errorf("m%d has shown the job's run %s as succeeded, and then as %s", machine, name, state))
		}
	}
	return wrong
}

// checkSuccesses returns the successes that have never started, or that have another state at rest. A job forgets its older runs.
func checkSuccesses(names []string, atRest map[string]string, processes []process) (wrong []error) {
	for _, name := range names {
		if state, isListed := atRest[name]; isListed && state != job.Succeeded {
			wrong = append(wrong, fmt.Errorf("the job's run %s had succeeded, and is %s at rest", name, state))
		}
		if !slices.ContainsFunc(processes, func(p process) bool { return p.app == "tick" && scheduledTime(p.host) == name }) {
			wrong = append(wrong, fmt.Errorf("the job's run %s has succeeded, but has never started", name))
		}
	}
	return wrong
}

// names returns the runs that have succeeded so far, sorted.
func (s *successes) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.shownBy))
}

// runsAt returns the states of the job's runs as a machine has them.
func (c *cluster) runsAt(ctx context.Context, machine int) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	jobs, err := c.objects(ctx, machine, "Job")
	return statesOfRuns(jobs["tick"].Fields), err
}

// watchRuns follows the job's runs at a machine until the context ends.
func (s *storm) watchRuns(ctx context.Context, machine int) {
	for syncs.After(ctx, time.Second) {
		if states, err := s.runsAt(ctx, machine); err == nil {
			s.report.breachIf(s.successes.observe(machine, states)...)
		}
	}
}

// judgeRuns checks some successes. They must be from before the machines agreed, so that m1 has heard of them.
func (j *judge) judgeRuns(ctx context.Context, succeeded []string) error {
	states, err := j.runsAt(ctx, 1)
	if err != nil {
		return err
	}
	j.report.breachIf(checkSuccesses(succeeded, states, j.witness.all())...)
	return nil
}
