package projects

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/order"
)

// Outcome is the state of a revision.
type Outcome struct {
	State  verdict.State
	Commit string
	// Failure is the reason for a failure. It may quote other projects, unless Namespace names the only one of the change set.
	Failure, Namespace string

	// isEmpty means that the project has nothing but secrets and volumes in this revision.
	isEmpty bool
	// isRollback means that a person or the cluster has gone back with it.
	isRollback bool
	// isSettlement means that it has undone the revisions that were concurrent with its origin.
	isSettlement bool
	// origin is the index of the revision that has brought its specs. That is its own, unless it restores a whole earlier revision.
	origin int
}

// isUnfit reports whether the revision is unfit to go back to.
func (o Outcome) isUnfit() bool {
	return o.State.HasFailed() || o.State == verdict.Superseded
}

// Notes holds the notes of change sets.
type Notes struct {
	begun, ended map[string]audit.Entry // by change set
	undoes       map[string]string      // the failed change set that a change set has undone
}

// ReadNotes collects the notes among some records. Of several outcomes, the last counts, except that an undoing is final.
func ReadNotes(trail []audit.Entry) Notes {
	n := Notes{begun: map[string]audit.Entry{}, ended: map[string]audit.Entry{}, undoes: map[string]string{}}
	slices.SortFunc(trail, func(a, b audit.Entry) int { return cmp.Compare(a.Rev.Stamp, b.Rev.Stamp) })
	for _, e := range trail {
		if e.Outcome == verdict.Undone {
			n.undoes[setOf(e)] = e.Ends
		}

		switch {
		case e.Note == audit.Note{}:
		case e.Ends == "":
			n.begun[setOf(e)] = e
		case n.ended[e.Ends].Outcome != verdict.Undone:
			n.ended[e.Ends] = e
		}
	}
	return n
}

// End returns the record of a change set's outcome. It is zero if there is none.
func (n Notes) End(set string) audit.Record { return n.ended[set].Record }

// End returns the record of the revision's outcome. It is zero if there is none.
func (r Revision) End(c *peer.Core) audit.Record { return notesSince(c, r.Time()).End(r.Set) }

// notesSince returns the notes since a time, and of at most a year.
func notesSince(c *peer.Core, from time.Time) Notes {
	now := c.Cluster(nil).Now()
	return ReadNotes(peer.AuditTrailBetween(c, latest(from, now.AddDate(-1, 0, 0)).Add(-lateRecords), now.Add(lateRecords)))
}

// Outcomes returns the outcome of each revision of a project.
func Outcomes(c *peer.Core, revisions []Revision) []Outcome {
	notes, failures := ReadNotes(peer.AuditTrail(c)), knownFailures{core: c, byKey: map[api.Key]Failures{}}
	log, winners := orderOf(c, revisions)
	newest := len(revisions) - 1
	for newest > 0 && winners[revisions[newest].Set] != "" {
		newest--
	}

	list, objects := make([]Outcome, len(revisions)), liveObjects{}
	for i, r := range revisions {
		end := notes.End(r.Set)
		o := Outcome{State: end.Outcome, Commit: notes.begun[r.Set].Commit, Failure: end.Detail, Namespace: end.Namespace}

		objects.apply(r)
		o.isEmpty, o.origin = len(objects) == 0, i
		o.isRollback = notes.begun[r.Set].Rollback || notes.undoes[r.Set] != ""
		if restored := notes.restored(revisions[:i], r.Set); restored >= 0 {
			o.origin, o.Commit = list[restored].origin, list[restored].Commit
			o.isSettlement = !o.isRollback
		}

		switch {
		case winners[r.Set] != "":
			o.State, o.Failure = verdict.Superseded, ""
		case o.isEmpty && slices.ContainsFunc(r.Parts, func(p Part) bool { return p.Deletes }):
			o.State, o.Failure = verdict.Deleted, ""
		case i == newest && log.Mixed() != "":
			o.State, o.Failure, o.Namespace = verdict.Mixed, log.Mixed(), r.namespace()
		case i == newest && o.State != verdict.Undone:
			o = r.current(c, o)
		case o.State == "":
			o.State, o.Failure, o.Namespace = verdict.Applied, failures.of(r), r.namespace()
			if o.Failure != "" {
				o.State = verdict.Failed
			}
		}
		list[i] = o
	}
	return list
}

// orderOf returns the order of the project that has some revisions, and its [Winners].
func orderOf(c *peer.Core, revisions []Revision) (order.Log, map[string]string) {
	if len(revisions) == 0 {
		return order.Log{}, nil
	}
	namespace := revisions[0].namespace()
	return peer.OrderOf(c, namespace), Winners(c, namespace)
}

// restored returns the index of the earlier revision that a change set has brought back as a whole, or -1.
func (n Notes) restored(earlier []Revision, set string) int {
	note := n.begun[set]
	if last := len(earlier) - 1; last >= 0 && earlier[last].Set == cmp.Or(note.Undoes, n.undoes[set]) {
		return last - 1
	}
	return slices.IndexFunc(earlier, func(r Revision) bool { return r.Set == note.Restores })
}

// liveObjects holds the incarnations in a project, without those that outlast its deletion.
type liveObjects map[crdt.ID]bool

func (l liveObjects) apply(r Revision) {
	for _, p := range r.Parts {
		switch {
		case admit.Sealed(p.Key), volume.Is(p.Key), p.isInventory():
		case p.Deletes:
			delete(l, p.History.ID())
		case p.creates():
			l[p.History.ID()] = true
		}
	}
}

// current returns the outcome of the newest revision, which may differ from the recorded one by now.
func (r Revision) current(c *peer.Core, o Outcome) Outcome {
	switch v := r.Judge(c, Patience{}); {
	case v.State == verdict.Worked, v.State.Runs() && o.State != verdict.Failed: // a pod that crashes looks healthy now and then
		o.State, o.Failure = verdict.Works, ""
	case o.State != "":
	case v.State.HasFailed():
		o.State, o.Failure, o.Namespace = verdict.Failed, firstPart(v.Reason), r.namespace()
	default:
		o.State = verdict.RollingOut
	}
	return o
}

// knownFailures finds the failures of revisions without a note, as long as their workloads remember them.
type knownFailures struct {
	core   *peer.Core
	trials Trials
	byKey  map[api.Key]Failures
}

func (k *knownFailures) of(r Revision) string {
	for _, p := range r.Parts {
		if !p.IsRev || p.History.Deleted() {
			continue
		}
		if _, known := k.byKey[p.Key]; !known {
			k.byKey[p.Key] = k.trials.Failures(k.core, p.Key)
		}

		reason := k.byKey[p.Key][strconv.FormatUint(p.Number, 10)]
		if o, exists := k.core.Cluster(nil).Object(p.Key); exists {
			if run := o.Status().Sub(fmt.Sprint("status.runs.rev", p.Number)); run.String("state") == job.Failed {
				reason = run.String("message")
			}
		}
		if reason != "" {
			return fmt.Sprintf("%s: %s", p.Key, firstPart(reason))
		}
	}
	return ""
}

func setOf(e audit.Entry) string { return rollback.SetOf(e.Rev) }

func timeOf(e audit.Entry) time.Time { return time.UnixMilli(crdt.Millis(e.Rev.HLC)) }
