package deployment

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// outcome returns the deployment's reason to wait, or else why it rests without the pods that its spec asks for, or nil.
func outcome(s state, c conclusions) error {
	p := progressOf(s, c.Templates, c.Goal.Templates, s.Paused)
	noMachine := s.Machines.Count.Present && s.Machines.Count.Value == 0

	switch {
	case !p.done():
		return &lifecycle.Pending{Message: p.describe(s, c.Goal.Templates)}
	case c.Goal.Rollback != "":
		return &lifecycle.Error{Code: api.RolledBack, Wait: true, Message: c.Goal.Rollback + ": " + c.Trial.Failure}
	case noMachine && s.Machines.Barred:
		const message = "it has no pods: spec.machines of its namespace, or its spec.access, rules out each machine that suits it"
		return &lifecycle.Error{Code: api.NoMachineAllowed, Wait: true, Message: message}
	case noMachine && s.Spec.Pod().Require().Len() > 0:
		const message = "it has no pods: each machine is drained, or lacks a label of spec.require"
		return &lifecycle.Error{Code: api.LabelMissing, Wait: true, Message: message}
	}
	return nil
}

// progress is how far the pods are from a goal.
type progress struct {
	// Of the Replicas, Serving serve, and Finished work with the template of the goal or have completed with it.
	Replicas, Serving, Finished int
	// Extra is the number of pods beyond the replicas.
	Extra int
	// Proving is true if a pod has yet to show that it stays up. AwaitsJob is true if pods are held back while a job has not succeeded.
	Proving, AwaitsJob bool
}

// progressOf compares the pods with a goal. If the deployment is paused, they may run any revision.
func progressOf(s state, t *templates, goal []hash, paused bool) progress {
	p := progress{Replicas: len(goal)}
	p.AwaitsJob = !paused && s.Revisions.AwaitedJob != "" && !slices.Equal(unlessHeld(s, t, goal), goal)

	for _, pod := range s.Slots {
		p.Proving = p.Proving || pod.warmingUp()
		if pod.Index >= len(goal) {
			p.Extra++
			continue
		}
		if pod.serving() {
			p.Serving++
		}
		if (pod.works() || pod.Completed) && (paused || pod.Template == goal[pod.Index]) {
			p.Finished++
		}
	}
	return p
}

// done reports whether exactly the desired pods run.
func (p progress) done() bool {
	return p.Finished == p.Replicas && p.Extra == 0 && !p.Proving && !p.AwaitsJob
}

// describe says why the pods are not done.
func (p progress) describe(s state, goal []hash) string {
	moving := count(s.Slots, func(pod slot) bool { return pod.awaitsTurn() || pod.moving() })
	hopeless := slices.IndexFunc(s.Slots, func(pod slot) bool { return pod.Trouble.CrashLoop })

	switch {
	case hopeless >= 0 && !s.Revisions.canRollBack():
		return s.Slots[hopeless].Trouble.Message
	case p.AwaitsJob:
		return fmt.Sprintf("the pods keep their revision until %s has succeeded", s.Revisions.AwaitedJob)
	case p.Extra > 0 && moving == 1:
		return "1 pod is moving to another machine"
	case p.Extra > 0 && moving > 1:
		return fmt.Sprintf("%d pods are moving to other machines, in turn", moving)
	case p.Proving:
		return fmt.Sprintf("%d of %d pods serve, and a changed one has yet to pass its probes, open its ports and stay up", p.Serving, p.Replicas)
	case p.Finished < p.Serving:
		return fmt.Sprintf("%d of %d pods serve (%d up to date)%s", p.Serving, p.Replicas, p.Finished, describeNewValues(s, goal))
	case p.Finished < p.Replicas:
		return fmt.Sprintf("%d of %d pods are ready%s", p.Finished, p.Replicas, describeNewValues(s, goal))
	case p.Extra == 1:
		return "1 extra pod is being removed"
	}
	return fmt.Sprintf("%d extra pods are being removed", p.Extra)
}
