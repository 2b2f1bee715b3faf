package engine

import (
	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/deployment"
)

// Advised is a conclusion from measurements, for a deployment that this machine executes. Like [Probed], it is never replicated; only
// the decision of the step that reads it is.
type Advised struct {
	Key    api.Key
	ID     string // the object's identity
	Advice deployment.Advice
}

func (Advised) Event() {}

// advise stores advice, and makes the step that reads it decide again.
func advise(p *propagator, e *evaluator, a Advised) {
	t, ok := e.table.objects[crdt.Ref(a.Key)]
	if !ok || t.snap() == nil || t.snap().ID != a.ID || t.snap().Deleted {
		return
	}
	put(&e.advice, a.ID, a.Advice)
	p.decideAgain(t, deployment.StepPods)
}

var _ deployment.Advisor = (*view)(nil)

// Advice returns the last advice for an object.
func (v *view) Advice(id string) deployment.Advice { return v.e.advice[id] }
