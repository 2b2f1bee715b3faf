package deployment

import (
	"time"

	"starling.dev/starling/kinds/internal/workload"
)

// result is the pods to write and the status. The engine records the status only once no pod changes.
type result = workload.Result[status]

// conclusions are the results of the stages, as far as the children and the status show them.
type conclusions struct {
	Templates *templates
	Images    images
	Trial     trial
	Goal      goal
	Proofs    proofs
	Turns     turns
	Edits     edits
}

// decide returns which pods to create, update or delete now, which may move, and the status.
//
// Each stage uses only its arguments. Two of those develop on the way: three stages return the slots with more on them, and a stage
// that chooses an earlier template adds it to the templates.
func decide(s state, now time.Time) result {
	// Which revisions are there, and how fast may pods change? (templates.go, bounds.go)
	templates := templatesOf(s)
	bounds := boundsOf(s, templates)

	// Which images belong to each revision? A pod with another one counts as outdated. (images.go)
	images := recordImages(s, templates)
	s.Slots = images.markOutdated(s.Slots)

	// Has the newest revision failed? That decides each replica's final template. (trial.go, goal.go)
	trial := judgeTrial(s, templates, now)
	goal := chooseGoal(s, templates, trial)

	// Which pods may not change their templates yet? (holds.go, proof.go)
	s.Slots = withFallbacks(s, templates)
	allowed := holdBack(s, templates, goal)
	proofs, candidate := judgeProofs(s, templates, trial, goal)

	// Which displaced pods may move? Moves have priority over edits, so a failing rollout can't hold up a drain. (turns.go)
	turns := giveTurns(s.Slots, bounds, s.Machines.Overdue)
	s.Slots = turns.Slots
	templates.addStandIns(s)

	// Which pods are created, updated or deleted, within the remaining bounds? (roll.go)
	edits := planEdits(turns, targets{Goal: goal.Templates, Allowed: allowed, Candidate: candidate, Paused: s.Paused}, bounds)

	// What does the engine write? (children.go, summary.go, progress.go)
	c := conclusions{Templates: templates, Images: images, Trial: trial, Goal: goal, Proofs: proofs, Turns: turns, Edits: edits}
	return result{Children: childrenOf(s, c), Status: summarize(s, c, now), Err: outcome(s, c)}
}
