package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects/forks"
)

const (
	forkPrefix = "fork-"
	// A fork gets firstLifetime, and then secondLifetime. That is longer, so that the second command never shortens its life.
	firstLifetime  = 25 * time.Second
	secondLifetime = 45 * time.Second
)

// forkPromise says that a `peer fork` has succeeded, so its fork must last until some time.
type forkPromise struct {
	name  string
	until time.Time
}

// forkProject forks the project, and extends the fork through another machine. That happens up to five seconds after its first end.
func forkProject(s *storm, st step) {
	if row, isStored := s.mark(st.machine, projectWriter); isStored { // the source must keep its data
		s.visitors.expectRow(projectWriter, row)
	}

	name := fmt.Sprint(forkPrefix, s.numbers.Add(1))
	if s.fork(st.machine, name, firstLifetime) {
		s.hold(st.hold / 2)
		s.fork(st.other, name, secondLifetime)
	}
}

// fork makes or extends a fork, and reports whether the command has succeeded.
func (s *storm) fork(machine int, name string, lifetime time.Duration) bool {
	done := s.command(machine, "", "fork", project, name, "--for", lifetime.String(), "--no-wait")
	if done.succeeded() {
		s.forks.add(forkPromise{name, done.began.Add(lifetime - time.Second)}) // the end is rounded
	}
	return done.succeeded()
}

// forkOf returns the fork that a key belongs to, or "".
func forkOf(key *apiv1.Key) string {
	name := key.GetNamespace()
	if name == "" { // a Namespace is in none
		name = key.GetName()
	}
	if !strings.HasPrefix(name, forkPrefix) {
		return ""
	}
	return name
}

// forksEnded checks that no object of a fork is left.
func (j *judge) forksEnded(ctx context.Context) error {
	return j.eachStatus(ctx, func(status *apiv1.StatusResponse) (wrong []string) {
		for _, state := range status.GetObjects() {
			if key := state.GetObject().GetKey(); forkOf(key) != "" {
				wrong = append(wrong, fmt.Sprintf("%s still has the %s %s", forkOf(key), key.GetKind(), key.GetName()))
			}
		}
		return wrong
	})
}

// judgeForks compares the ends of the forks with the commands that have succeeded.
func (j *judge) judgeForks(ctx context.Context) error {
	history, err := j.clients[1].History(ctx, &apiv1.HistoryRequest{By: []string{"user:" + forks.Author}})
	if err != nil {
		return err
	}
	j.report.breachIf(checkForks(j.forks.all(), history.GetEntries())...)
	return nil
}

// checkForks returns the forks that have ended too early, and the other objects that their ends have changed. All forks must be gone.
// expired lists the changes of the loop that ends them, oldest first.
func checkForks(promises []forkPromise, expired []*apiv1.HistoryEntry) (wrong []error) {
	ends := map[string]time.Time{} // the last one counts, since a command after the end makes the fork again
	for _, e := range expired {
		key := e.GetKey()
		if name := forkOf(key); name != "" {
			ends[name] = time.UnixMilli(e.GetTimeMs())
		} else {
			wrong = append(wrong, fmt.Errorf("the end of a fork has changed the %s %s/%s", key.GetKind(), key.GetNamespace(), key.GetName()))
		}
	}

	for _, p := range promises {
		switch end, hasEnded := ends[p.name]; {
		case !hasEnded:
			wrong = append(wrong, fmt.Errorf("%s is gone, but the history lacks its end", p.name))
		case end.Before(p.until):
			const format = "%s was deleted at %s, although a command that gave it until %s has exited with 0"
			wrong = append(wrong, fmt.Errorf(format, p.name, clock(end), clock(p.until)))
		}
	}
	return wrong
}
