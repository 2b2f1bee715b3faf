package present

import (
	"cmp"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
)

// Trials holds the recent results in which deployments have judged their revisions, the oldest first.
type Trials map[api.Key][]replica.Happened

// RecentTrials returns the trials among the events that a peer keeps.
func RecentTrials(c *peer.Core) Trials {
	trials := Trials{}
	events, _ := c.Events(0)
	for _, h := range events {
		if api.Fields(h.Register.Outputs).Has("status.trial.id") {
			trials[h.Key] = append(trials[h.Key], h)
		}
	}
	return trials
}

// Failures returns the failed revisions of an object. A deployment's status has only the last one; earlier ones are known as long
// as their events are.
func (t Trials) Failures(c *peer.Core, key api.Key) Failures {
	if c.Catalog().Table(key.Kind).Children == "" {
		return nil
	}
	seen, exists := c.See(key)
	if !exists || seen.Folded == nil {
		return nil
	}

	failed := Failures{}
	for _, h := range t[key] {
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
