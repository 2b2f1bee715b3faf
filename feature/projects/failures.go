package projects

import (
	"cmp"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
)

// Trials holds the recent results in which deployments have judged their revisions, the oldest first.
// The zero value reads them when they are first needed, since that copies all events.
type Trials struct {
	byKey map[api.Key][]replica.Happened
}

func (t *Trials) of(c *peer.Core, key api.Key) []replica.Happened {
	if t.byKey != nil {
		return t.byKey[key]
	}

	t.byKey = map[api.Key][]replica.Happened{}
	events, _ := c.Events(0)
	for _, h := range events {
		if api.Fields(h.Register.Outputs).Has("status.trial.id") {
			t.byKey[h.Key] = append(t.byKey[h.Key], h)
		}
	}
	return t.byKey[key]
}

// Failures returns the failed revisions of an object. A deployment's status has only the last one; earlier ones are known as long
// as their events are.
func (t *Trials) Failures(c *peer.Core, key api.Key) Failures {
	if c.Catalog().Table(key.Kind).Children == "" {
		return nil
	}
	seen, exists := c.Recorded(key)
	if !exists || seen.Folded == nil {
		return nil
	}

	failed := Failures{}
	for _, h := range t.of(c, key) {
		if h.HLC >= seen.Folded.Began() { // and not of an earlier deployment of this name
			failed.update(h.Register.Outputs)
		}
	}
	failed.update(seen.Object.Status())
	return failed
}

// Failures holds the reasons why revisions of a deployment have failed, by their numbers.
type Failures map[string]string

// update takes in the next status of the deployment.
func (f Failures) update(status api.Fields) {
	const unready = "a pod did not become ready"
	trial, newest := status.Sub("status.trial"), status["status.newest"]
	if rejected := trial["rejected"]; trial.Int("rejected") > 0 && rejected != trial["passed"] {
		f[rejected] = cmp.Or(f[rejected], unready)
	}

	delete(f, newest) // it may have recovered, or passed a second trial
	if newest != "" && !trial.Has("proven") && (trial.Has("failure") || trial.Has("deadline")) {
		f[newest] = cmp.Or(trial.String("failure"), unready)
	}
}
