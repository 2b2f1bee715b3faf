package oci

import (
	"cmp"
	"slices"
	"time"

	"starling.dev/starling/kinds/host"
)

// lostCode is the exit code of a container whose exit was not recorded, because its machine
// went down.
const lostCode = 255

// decision says what to do with one container.
type decision struct {
	// keep is the generation that stays, or nil if a new one must be created.
	keep *record
	// start means that keep is created but not started yet.
	start bool
	// exited is set if keep has ended and must not start again.
	exited *exitLabel
	// restarts is the restart count for a new generation.
	restarts uint32
	// failures is the part of restarts that counts against the policy's limit.
	failures uint32
	// follows is the exit that makes a new generation necessary, or nil. recycled means that it came after the container's work.
	follows  *host.Exit
	recycled bool
	// passedSpec is [record.PostStartPassed] for a new generation.
	passedSpec string
	// retire lists the generations to stop and remove, newest first. They stop only once
	// the successor is ready to start.
	retire []record
}

// restartPolicy says when a container that has ended starts again.
type restartPolicy struct {
	when  string // see [host.ContainerSpec.Restart]
	limit uint32 // of restarts after failures; 0: none
}

func policyOf(spec host.ContainerSpec) restartPolicy {
	return restartPolicy{spec.Restart, spec.MaxRestarts}
}

// decide compares the hash of the desired spec with the existing generations. It is pure.
//
// Only the newest generation made from this spec can stay. If it ended by itself, the
// restart policy decides whether another one follows.
func decide(want string, restart restartPolicy, have []record) decision {
	have = slices.Clone(have)
	slices.SortFunc(have, func(a, b record) int { return cmp.Compare(b.Generation, a.Generation) })
	at := slices.IndexFunc(have, func(r record) bool { return r.SpecHash == want })
	if at < 0 {
		return decision{retire: have}
	}
	newest := have[at]
	d := judge(newest, restart)
	for i, r := range have {
		if i != at || d.keep == nil {
			d.retire = append(d.retire, r)
		}
	}
	return d
}

// judge decides about a single generation made from the desired spec.
func judge(r record, restart restartPolicy) decision {
	switch {
	case r.Condemned:
		return decision{restarts: r.Restarts + 1, failures: r.Failures}
	case r.Stopping || r.Stale:
		return decision{restarts: r.Restarts, failures: r.Failures}
	case r.Phase == phaseRunning || r.Suspended != nil:
		return decision{keep: &r}
	case r.Phase == phaseCreated:
		return decision{keep: &r, start: true}
	case r.Exit == nil && r.Started.IsZero():
		return decision{restarts: r.Restarts, failures: r.Failures}
	}
	exit := r.Exit
	if exit == nil {
		exit = &exitLabel{Code: lostCode, Lost: true, At: r.Started}
	}

	failures := r.Failures + 1
	if exit.Lost || restart.limit == 0 || restart.when != host.RestartOnFailure { // a power cut is not the program's failure
		failures = 0
	}
	if !startsAgain(restart.when, exit) || failures > restart.limit {
		return decision{keep: &r, exited: exit}
	}
	follows := &host.Exit{Container: r.Container, Code: exit.Code, Started: r.Started, At: exit.At}
	return decision{restarts: r.Restarts + 1, failures: failures, follows: follows}
}

// excusing returns the decision without counting a restart that follows a container's work. worked may be nil.
func (d decision) excusing(worked func(host.Exit) bool) decision {
	if d.follows != nil && worked != nil && worked(*d.follows) {
		d.restarts, d.recycled = d.restarts-1, true
	}
	return d
}

// startsAgain applies the restart policy. An empty policy means "always".
func startsAgain(restart string, exit *exitLabel) bool {
	switch restart {
	case host.RestartNever:
		return false
	case host.RestartOnFailure:
		return exit.Code != 0
	case host.RestartOnInterruption:
		return exit.Lost || exit.Unleased
	}
	return true
}

// lostSince reports whether a generation that started after a time went down with its machine. It ignores
// starts in the future, or a clock that was set back would make init containers run again and again.
func lostSince(have []record, t time.Time) bool {
	return slices.ContainsFunc(have, func(r record) bool {
		exit := judge(r, restartPolicy{when: host.RestartNever}).exited
		lost := (exit != nil && exit.Lost) || (r.Suspended != nil && r.Stale)
		return lost && r.Started.After(t) && r.Started.Before(now())
	})
}
