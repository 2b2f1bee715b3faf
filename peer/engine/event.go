package engine

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// ActionDone reports the end of an action from Ready.Start.
type ActionDone struct {
	Action  uint64
	Outputs lifecycle.Outputs
	Err     error
}

// Lost reports that something a step made no longer exists: a container ended, an address changed.
// The step fails, and runs again after its backoff.
type Lost struct {
	Key           api.Key
	ID            string // the object's identity; other incarnations are not affected
	Step          string
	At            time.Time
	Code, Message string
}

// Again makes a step check what it made, after a change that is not a failure. The step runs again
// at once.
type Again struct {
	Key  api.Key
	ID   string
	Step string
}

// Retry ends the backoff of an acting step, because the cause of its failure may be gone. An attempt that is
// running may have missed the change, so it is repeated at once if it fails.
type Retry struct {
	Key  api.Key
	Step string
}

// HostScanned reports that the startup scan has finished. The machine now runs only pods that this peer
// knows (see [Queries.Holds]). Runs holds their actual reservations, by identity.
type HostScanned struct {
	Runs map[string]lifecycle.Reservation
}

func (ActionDone) Event()  {}
func (Lost) Event()        {}
func (Again) Event()       {}
func (Retry) Event()       {}
func (HostScanned) Event() {}

// Event is something that concerns the objects of this machine.
type Event interface{ Event() }

// Handle processes an event of this package, and ignores others.
func (e *Engine) Handle(event Event) {
	switch event := event.(type) {
	case ActionDone:
		e.runner.actionDone(event)
	case Lost:
		e.recorder.lost(event)
	case Attached:
		e.runner.attached(event)
	case Probed:
		e.runner.probed(event)
	case Advised:
		advise(e.propagator, e.evaluator, event)
	case Again:
		e.runner.again(event)
	case Retry:
		e.runner.retry(event)
	case Leaving:
		e.runner.leaving(event)
	case KernelAnswered:
		e.membership.kernelAnswered(event)
	case Restarting:
		e.leases.Lengthen()
	case ShuttingDown:
		e.runner.shutDown()
	case HostScanned:
		e.barrier.hostScanned(event)
	}
}
