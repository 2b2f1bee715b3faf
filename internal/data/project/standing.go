package project

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/spec/verdict"
	"starling.dev/starling/peer"
)

// Rollout names the work that a command waits for.
type Rollout struct {
	// Set is its change set, or "". Objects has the keys of that.
	Set     string
	Objects []api.Key
	// Workloads lists those that have to run, even if the change set leaves them alone.
	Workloads []api.Key
	// Since stands for the time of the change set, if there is none. Pods whose specs are older are not to blame.
	Since time.Time
}

// Standing returns the verdict for a command, which also has to learn whether its change is in force.
func Standing(c *peer.Core, of Rollout, p Patience) Verdict {
	r, found := findAmong(c, of.Set, of.Objects)
	if !found {
		return judge(c, workloadsOf(c, of.Workloads, nil, stampOf(of.Since)), of.Since, p)
	}

	if v, isContested := r.contested(c, p); isContested {
		return v
	}
	if end := r.End(c); verdict.State(end.Outcome).HasFailed() {
		return Verdict{State: verdict.State(end.Outcome), Reason: end.Detail}
	}
	if i := slices.IndexFunc(r.Parts, func(p Part) bool { return p.isOverwritten(c) }); i >= 0 {
		key := r.Parts[i].Key
		return because(verdict.Replaced, key, fmt.Sprintf("a later change has replaced this one; see `peer history %s`", key))
	}
	return r.Judge(c, p, of.Workloads...)
}

// contested returns the verdict on a revision that has lost against a concurrent one, or that is still merged with one.
func (r Revision) contested(c *peer.Core, p Patience) (v Verdict, isContested bool) {
	namespace := r.namespace()
	if namespace == "" {
		return v, false
	}

	switch winner := Winners(c, namespace)[r.Set]; {
	case winner != "":
		const format = "change set %s was written at the same time, and has won; see `peer history project/%s`"
		return Verdict{State: verdict.Superseded, Reason: fmt.Sprintf(format, winner, namespace)}, true
	case peer.OrderOf(c, namespace).IsSettled():
		return v, false
	case p.Limit > 0 && p.Idle > p.Limit:
		return because(verdict.Unconfirmed, r.Parts[0].Key, "it is merged with a concurrent change until the voters settle that"), true
	}
	return Verdict{State: verdict.Waiting}, true
}

// isOverwritten reports whether the object no longer has a value that the change gave its spec.
func (p Part) isOverwritten(c *peer.Core) bool {
	if !p.changesSpec() || p.isInventory() {
		return false
	}
	seen, exists := c.See(p.Key)
	if !exists || seen.Object.Deleted {
		return !p.Deletes
	}

	now := seen.Folded.Values()
	return p.Deletes || slices.ContainsFunc(p.Ops, func(op crdt.Op) bool { return api.Below(op.Path, "spec") && now[op.Path] != op.Value })
}
