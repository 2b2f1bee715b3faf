package projects

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/order"
)

// Rollout names the work that a command waits for.
type Rollout struct {
	// Set is its change set, or "". Revs has the revision of each object that it names, as of that set, whether it changes it or not.
	Set  string
	Revs map[api.Key]string
	// Workloads lists those that have to run, even if the change set leaves them alone.
	Workloads []api.Key
	// Since stands for the time of the change set, if there is none. Pods whose specs are older are not to blame.
	Since time.Time
}

// Standing returns the verdict for a command, which also has to learn whether its change is in force.
func Standing(c *peer.Core, of Rollout, p Patience) Verdict {
	r, found := findAmong(c, of.Set, slices.SortedFunc(maps.Keys(of.Revs), api.Key.Compare))
	if found {
		if v, isContested := r.contested(c, p); isContested {
			return v
		}
		if end := r.End(c); end.Outcome.HasFailed() {
			return Verdict{State: end.Outcome, Reason: end.Detail}
		}
	}

	if key, isReplaced := of.replaced(c, r.Parts); isReplaced {
		return because(verdict.Replaced, key, fmt.Sprintf("a later change has replaced this one; see `peer history %s`", key))
	}
	if !found {
		return judge(c, workloadsOf(c, of.Workloads, nil, stampOf(of.Since)), of.Since, p)
	}
	return r.Judge(c, p, of.Workloads...)
}

// replaced returns an object that has lost a value of the rollout. The specs of pods, configs and secrets count even if the
// change set has found them as wanted.
func (of Rollout) replaced(c *peer.Core, parts []Part) (api.Key, bool) {
	for _, p := range parts {
		if p.isOverwritten(c) {
			return p.Key, true
		}
	}

	for _, key := range slices.SortedFunc(maps.Keys(of.Revs), api.Key.Compare) {
		seen, exists := c.See(key)
		isConfig := key == config.Key(key.Namespace, key.Name) && key.Name != config.Inventory
		if !exists || seen.Object.Deleted || !(isConfig || secret.Is(key) || slices.Contains(of.Workloads, key)) {
			continue
		}

		// Concurrent revisions share a number. Only a change set of its own tells whether the rollout has won.
		heads, err := seen.Folded.ParseRev(of.Revs[key])
		if (err != nil && len(parts) == 0) || (err == nil && (workload{Seen: seen}).differsFrom(heads)) {
			return key, true
		}
	}
	return api.Key{}, false
}

// differsFrom reports whether the pods get anything else than in an earlier revision. Updates of images don't count.
// Nor do values that a secret has gained or lost, unless they are files: a spec names those that it uses.
func (w workload) differsFrom(heads []crdt.ID) bool {
	then, _ := w.Folded.SpecAt(heads...)           // they were just found
	now, _ := w.Folded.SpecAt(w.Folded.Heads()...) // likewise
	hasNamedValues := secret.Is(w.Object.Key) && !secret.IsMounted(w.Object.Key)

	return slices.ContainsFunc(api.EditsForApply(then, now), func(d api.FieldDiff) bool {
		if hasNamedValues {
			isUsable := api.Below(d.Path, secret.Values) && d.Path != api.Child(secret.Values, secret.Settings)
			return isUsable && then[d.Path] != "" && now[d.Path] != ""
		}
		return w.reachesPods(d.Path) && !api.Below(d.Path, update.Images)
	})
}

// contested returns the verdict on a revision that has lost against a concurrent one, or that is still merged with one.
func (r Revision) contested(c *peer.Core, p Patience) (v Verdict, isContested bool) {
	namespace := r.namespace()
	if namespace == "" {
		return v, false
	}

	log := peer.OrderOf(c, namespace)
	switch winner := Winners(c, namespace)[r.Set]; {
	case winner != "":
		const format = "change set %s was written at the same time, and has won; see `peer history project/%s`"
		return Verdict{State: verdict.Superseded, Reason: fmt.Sprintf(format, winner, namespace)}, true
	case r.isMixed(log):
		return Verdict{State: verdict.Mixed, Reason: "a concurrent change has left the project mixed: " + log.Mixed()}, true
	case log.IsSettled():
		return v, false
	case p.Limit > 0 && p.Idle > p.Limit:
		return because(verdict.Unconfirmed, r.Parts[0].Key, "it is merged with a concurrent change until the voters settle that"), true
	}
	return Verdict{State: verdict.Waiting}, true
}

// isMixed reports whether the revision has won a contest, of whose losers some effects stay.
func (r Revision) isMixed(log order.Log) bool { return log.Mixed() != "" && len(log.WonBy(r.Set)) > 0 }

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
