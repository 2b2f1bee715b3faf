package projects

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/order"
)

// Whole change sets that were written concurrently have merged field by field, into a mixture of their versions. A settlement
// undoes the sets that lose. Their volumes, credentials and revocations stay, and so do the programs that may have migrated data.

// IsOrdered reports whether all machines record the order of whole change sets. Otherwise a settlement could undo a later set.
func IsOrdered(c *peer.Core) bool {
	return level.ManagerBehind(c.Cluster(nil), level.Privacy) == ""
}

// Unsettled returns the projects that need a settlement, sorted.
func Unsettled(c *peer.Core) (projects []string) {
	return slices.DeleteFunc(Names(c), func(name string) bool { return peer.OrderOf(c, name).IsSettled() })
}

// Names returns the namespaces that have objects, sorted.
func Names(c *peer.Core) (names []string) {
	seen := map[string]bool{"": true}
	for _, key := range c.Keys() {
		if !seen[key.Namespace] {
			seen[key.Namespace] = true
			names = append(names, key.Namespace)
		}
	}
	slices.Sort(names)
	return names
}

// contestOf returns the contest of a project that is not settled.
func contestOf(c *peer.Core, namespace string, revisions []Revision) order.Contest {
	keys := map[string][]api.Key{}
	for _, r := range revisions {
		keys[r.Set] = r.Keys()
	}
	return peer.OrderOf(c, namespace).Contest(func(a, b string) bool {
		return slices.ContainsFunc(keys[a], func(key api.Key) bool { return slices.Contains(keys[b], key) })
	})
}

// Winners returns the winner against each change set of a project that has lost, also if its settlement is yet to be written.
func Winners(c *peer.Core, namespace string) map[string]string {
	log := peer.OrderOf(c, namespace)
	winners := log.Superseded()
	if !log.IsSettled() {
		contest := contestOf(c, namespace, Revisions(c, namespace))
		for _, loser := range contest.Losers {
			winners[loser] = contest.Winner
		}
	}
	return winners
}

// Settle returns the change that settles a project, and false if it needs none.
func Settle(c *peer.Core, namespace string) (Change, bool) {
	if peer.OrderOf(c, namespace).IsSettled() {
		return Change{}, false
	}

	revisions := Revisions(c, namespace)
	s := settlement{core: c, Contest: contestOf(c, namespace, revisions)}
	lost := slices.DeleteFunc(revisions, func(r Revision) bool { return !slices.Contains(s.Losers, r.Set) })
	for _, r := range lost {
		s.findTouchedData(r)
	}
	s.findRestores(namespace)
	for _, key := range keysOf(lost) {
		s.add(key)
	}

	change := Change{Edits: rollback.WithVersions(c, s.edits), Whole: &order.Draft{Project: namespace}}
	change.Whole.Settles = &order.Settlement{Contest: s.Contest, Mixed: s.mixed()}
	if len(change.Edits) > 0 {
		change.Message = fmt.Sprintf("settle concurrent changes: change set %s wins", s.Winner)
		change.Record.Restores = s.Winner
	}
	return change, true
}

// settlement collects the edits that undo the losers of a contest.
type settlement struct {
	order.Contest
	core  *peer.Core
	edits []peer.Edit
	// migrated lists the workloads that a loser may have run on data.
	migrated []api.Key
	// reasons says why the project is mixed.
	reasons []string
}

func (s *settlement) isLoser(rev crdt.Rev) bool {
	return slices.Contains(s.Losers, rollback.SetOf(rev))
}

func (s *settlement) mix(format string, args ...any) {
	if reason := fmt.Sprintf(format, args...); !slices.Contains(s.reasons, reason) {
		s.reasons = append(s.reasons, reason)
	}
}

func (s *settlement) mixed() string {
	const most = 5
	if len(s.reasons) > most {
		return fmt.Sprintf("%s; and %d more", strings.Join(s.reasons[:most], "; "), len(s.reasons)-most)
	}
	return strings.Join(s.reasons, "; ")
}

// findTouchedData judges a loser by its specs. The results of both sides have merged, and no longer tell which program has run.
func (s *settlement) findTouchedData(r Revision) {
	for _, p := range r.Parts {
		seen, exists := s.core.See(p.Key)
		if !exists || !p.IsRev || !rollback.IsWorkload(p.Key) {
			continue
		}

		w := workload{Seen: seen, part: p}
		switch {
		case w.isJob() && !job.RunsLater(seen.Object.Fields), !w.isJob() && w.mayRunToItsEnd() && w.changesPods(p):
			s.mix("%s of change set %s may have changed data", p.Key, r.Set)
		case !w.isJob() && w.neverGoesBack() && w.hasNewImage():
			s.mix("the image that change set %s gave %s may have changed data", r.Set, p.Key)
		default:
			continue
		}
		s.migrated = append(s.migrated, p.Key)
	}
}

// findRestores finds the volumes whose data a loser has restored.
func (s *settlement) findRestores(namespace string) {
	restores := func(op crdt.Op) bool { return op.Path == volume.FieldRestore }
	for _, key := range s.core.Keys() {
		seen, exists := s.core.See(key)
		if key.Namespace != namespace || !volume.Is(key) || !exists {
			continue
		}
		for _, rev := range seen.Folded.Revs() {
			if s.isLoser(rev) && slices.ContainsFunc(rev.Ops, restores) {
				s.mix("change set %s has restored the data of %s", rollback.SetOf(rev), key)
			}
		}
	}
}

// add adds the edit of one object that a loser has changed.
func (s *settlement) add(key api.Key) {
	wanted := replay(s.core, key, s.isLoser)
	seen, exists := s.core.See(key)
	exists = exists && !seen.Object.Deleted
	isData := volume.Is(key) || (admit.Sealed(key) && !secret.IsMounted(key))

	switch {
	case wanted.Deletes() && (!exists || peer.HoldsData(key)):
	case isData && !exists:
		s.mix("%s stays deleted", key)
	case isData && len(seen.Folded.Losers()) > 0:
		s.keepHolder(wanted, seen.Object.Fields)
	case isData:
	case (site.Is(key) || allow.Is(key)) && s.isRevoked(key):
		s.mix("%s stays deleted", key)
		if exists {
			s.edits = append(s.edits, peer.Edit{Kind: peer.EditDelete, Key: key, Undo: true})
		}
	case slices.Contains(s.migrated, key) && !wanted.Deletes() && !s.hasProgramOfWinner(wanted):
		s.mix("%s stays, since its earlier program may not suit that data", key)
	default:
		if slices.Contains(s.migrated, key) && !wanted.Deletes() && seen.Kind.Table.RunsToEnd && !s.hasRun(seen, wanted.Fields) {
			wanted.Fields[job.FieldRun] = api.Int(job.NextRun(seen.Object.Fields, seen.Object.Status()))
		}
		s.edits = append(s.edits, wanted)
	}
}

// hasRun reports whether a job has started a pod with a spec, as far as the losers' specs differ from that. Concurrent revisions have
// the same number, so the run of a loser would count for the winner.
func (s *settlement) hasRun(of engine.Seen, spec api.Fields) bool {
	var contested []string
	for _, p := range partsOf(s.core, of.Object.Key) {
		for _, op := range p.Ops {
			if s.isLoser(p.Rev) && api.Below(op.Path, "spec.containers") && op.Value != spec[op.Path] {
				contested = append(contested, op.Path)
			}
		}
	}

	hasRunSpec := func(o *crdt.Object) bool {
		values := o.Values()
		differs := func(path string) bool { return values[path] != spec[path] }
		container, _ := o.Register("container")
		return len(container.Outputs) > 0 && !slices.ContainsFunc(contested, differs)
	}
	pods, _ := podsOf(s.core, of)
	return len(contested) == 0 || slices.ContainsFunc(pods, func(p podState) bool {
		return slices.ContainsFunc(s.core.Incarnations(p.Object.Key), hasRunSpec)
	})
}

// keepHolder treats a volume or a secret that both sides have created. The one with the name stays, since the data and its passwords
// belong together. A secret gets the winner's other values.
func (s *settlement) keepHolder(wanted peer.Edit, now api.Fields) {
	s.mix("both sides have created %s", wanted.Key)
	missing := api.Fields{}
	for path, value := range wanted.Fields {
		if api.Below(path, secret.Values) && !now.Has(path) {
			missing[path] = value
		}
	}
	if admit.Sealed(wanted.Key) && len(missing) > 0 {
		s.edits = append(s.edits, peer.Edit{Kind: peer.EditPatch, Key: wanted.Key, Fields: missing, Undo: true})
	}
}

// isRevoked reports whether the last change that a loser has made to an object is its deletion.
func (s *settlement) isRevoked(key api.Key) bool {
	var last crdt.Rev
	for _, p := range partsOf(s.core, key) {
		if s.isLoser(p.Rev) && p.changesSpec() && p.Stamp > last.Stamp {
			last = p.Rev
		}
	}
	return last.Deletes
}

// hasProgramOfWinner reports whether an edit gives a workload the programs that it has by the merge. It then does not go back.
func (s *settlement) hasProgramOfWinner(wanted peer.Edit) bool {
	seen, _ := s.core.See(wanted.Key)
	changesProgram := func(d api.FieldDiff) bool { return isProgram(d.Path) && d.Old != "" }
	return !slices.ContainsFunc(api.EditsForApply(seen.Folded.Values(), wanted.Fields), changesProgram)
}
