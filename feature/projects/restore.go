package projects

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// Restore returns the change that gives a project the specs of a revision, which is named by its number or its change set. Without a
// name, that is the [previous] one, unless the newest is a rollback itself. Credentials and volumes stay, and so do the jobs that
// have migrated them. Deleted ones come back as they were last, while their data is kept.
func Restore(c *peer.Core, namespace, to string) (rollback.Change, *api.Error) {
	revisions := Revisions(c, namespace)
	outcomes := Outcomes(c, revisions)
	target, fault := choose(namespace, revisions, outcomes, to)
	if fault != nil {
		return rollback.Change{}, fault
	}

	r := restore{core: c, stamp: revisions[target].stamp(), unknown: peer.OrderOf(c, namespace).Unknown(revisions[target].Set)}
	if newest := len(revisions) - 1; outcomes[newest].isEmpty {
		r.deletion = revisions[newest].Set
	}
	for _, key := range keysOf(revisions) {
		if fault := r.add(key); fault != nil {
			return rollback.Change{}, fault
		}
	}

	r.Edits = slices.DeleteFunc(r.Edits, r.deletesSourceOfKeptJob)
	if len(r.Edits) == 0 {
		return rollback.Change{}, r.nothingToDo(namespace, outcomes, target)
	}
	if outcomes[target].State.HasFailed() {
		r.warn("revision %d has failed before", target+1)
	}

	r.Restores = revisions[target].Set
	r.Mode, r.Message = admit.Apply, fmt.Sprintf("roll back to revision %d of the project", target+1)
	return r.Change, nil
}

// PointAfter returns the snapshots that were taken when a revision of a project was replaced.
func PointAfter(c *peer.Core, namespace, name string) (rollback.Point, *api.Error) {
	revisions := Revisions(c, namespace)
	i, fault := index(namespace, revisions, name)
	if fault != nil {
		return rollback.Point{}, fault
	}

	if i+1 < len(revisions) {
		if p, fault := rollback.FindSet(c, revisions[i+1].Set); fault == nil {
			return p, nil
		}
	}
	const format = "no snapshot was taken when revision %s of the project %s was replaced; `peer history project/%[2]s` shows the snapshots"
	return rollback.Point{}, api.Errorf(api.NotFound, format, name, namespace)
}

// choose returns the index of the revision that a name denotes.
func choose(namespace string, revisions []Revision, outcomes []Outcome, to string) (int, *api.Error) {
	if to != "" || len(revisions) == 0 {
		return index(namespace, revisions, to)
	}

	newest := len(revisions) - 1
	if o := outcomes[newest]; o.isRollback && !o.isEmpty {
		return 0, wentBackAlready(namespace, outcomes)
	}

	if outcomes[newest].isSettlement {
		newest = outcomes[newest].origin
	}
	target := previous(outcomes, newest)
	for i := target + 1; i < newest; i++ {
		if outcomes[i].State == verdict.Failed && revisions[i+1].Time().Sub(revisions[i].Time()) > longestTrial {
			const format = "revision %d of the project %s has failed, but stayed for more than a day, and may have been repaired; " +
				"name a revision with --to. `peer history project/%[2]s` lists them"
			return 0, api.Errorf(api.Invalid, format, i+1, namespace)
		}
	}
	if target < 0 {
		const format = "the project %s has no earlier revision with apps that have not failed; `peer history project/%[1]s` lists them"
		return 0, api.Errorf(api.NotFound, format, namespace)
	}
	return target, nil
}

// wentBackAlready returns the error for a project whose newest revision is a rollback. The revision before that is the one just left.
func wentBackAlready(namespace string, outcomes []Outcome) *api.Error {
	newest := len(outcomes) - 1
	if origin := outcomes[newest].origin; origin != newest {
		const format = "the project %s has gone back to revision %d already; nothing was changed. %s"
		return api.Errorf(api.Invalid, format, namespace, origin+1, furtherBack(namespace, outcomes, newest))
	}

	const format = "the newest revision of the project %s is a rollback already; name a revision with --to. " +
		"`peer history project/%[1]s` lists them"
	return api.Errorf(api.Invalid, format, namespace)
}

// furtherBack returns a sentence that says how to go back beyond a revision.
func furtherBack(namespace string, outcomes []Outcome, from int) string {
	if earlier := previous(outcomes, outcomes[from].origin); earlier >= 0 {
		return fmt.Sprintf("To go further back, run `peer rollback project/%s --to %d`", namespace, earlier+1)
	}
	return fmt.Sprintf("`peer history project/%s` lists the revisions that --to takes", namespace)
}

// index returns the index of the revision of a project that has a number or a change set.
func index(namespace string, revisions []Revision, name string) (int, *api.Error) {
	if len(revisions) == 0 {
		return 0, NoSuch(namespace)
	}
	for i, r := range revisions {
		if r.Set == name || strconv.Itoa(i+1) == name {
			return i, nil
		}
	}
	return 0, api.Errorf(api.NotFound, "the project %s has no revision %q; `peer history project/%[1]s` lists them", namespace, name)
}

// NoSuch returns the error for a namespace without revisions.
func NoSuch(namespace string) *api.Error {
	return api.Errorf(api.NotFound, "there is no project %s; `peer get namespaces` lists the projects", namespace)
}

// previous returns the index of the last revision before another that has neither failed nor left the project empty, or -1.
func previous(outcomes []Outcome, before int) int {
	for i, o := range slices.Backward(outcomes[:before]) {
		if !o.isUnfit() && !o.isEmpty {
			return i
		}
	}
	return -1
}

func keysOf(revisions []Revision) (keys []api.Key) {
	for _, r := range revisions {
		keys = append(keys, r.Keys()...)
	}
	slices.SortFunc(keys, api.Key.Compare)
	return slices.Compact(keys)
}

// restore collects the edits that return a project to a clock reading.
type restore struct {
	rollback.Change
	core  *peer.Core
	stamp uint64
	// unknown holds the whole change sets that the author of the revision did not have. Those with an earlier clock were concurrent.
	unknown map[string]bool
	// deletion names the change set that has deleted the project, or is empty. All its data comes back, also that of a failed revision.
	deletion string
	// keptJobs has the specs of the jobs that stay.
	keptJobs []api.Fields
}

func (r *restore) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// editOf returns the edit that gives an object its spec of the revision.
func (r *restore) editOf(key api.Key) (peer.Edit, *api.Error) {
	isConcurrent := func(p Part) bool { return p.Stamp <= r.stamp && r.unknown[rollback.SetOf(p.Rev)] }
	if !slices.ContainsFunc(partsOf(r.core, key), isConcurrent) {
		return rollback.At(r.core, key, r.stamp)
	}
	return replay(r.core, key, func(rev crdt.Rev) bool { return rev.Stamp > r.stamp || r.unknown[rollback.SetOf(rev)] }), nil
}

// add adds the edit of one object, if it needs one.
func (r *restore) add(key api.Key) *api.Error {
	edit, fault := r.editOf(key)
	if d, isKept := peer.KeptDeletion(r.core, key); isKept && (edit.Kind != peer.EditDelete || rollback.SetOf(d.Rev) == r.deletion) {
		edit, fault = rollback.To(key, d.Object, d.Object.Heads())
		edit.Undo = true
		r.Edits = append(r.Edits, edit)
		return fault
	}
	if d, isReplaced := rollback.Replaced(r.core, key); isReplaced && edit.Kind != peer.EditDelete && d.Rev.Stamp > r.stamp {
		r.Warnings = append(r.Warnings, rollback.ReplacedWarning(key, d))
		return fault
	}
	if fault != nil || !rollback.ChangesSpec(r.core, edit) {
		return fault
	}
	seen, exists := r.core.See(key)
	exists = exists && !seen.Object.Deleted

	switch {
	case edit.Kind == peer.EditDelete && peer.HoldsData(key):
	case edit.Kind == peer.EditDelete && key.Namespace == api.DefaultNamespace: // it may be a setting of the cluster, or anybody's app
		r.warn("%s is newer, and stays, since it is in the namespace default", key)
	case admit.Sealed(key) && !exists:
		r.warn("%s was deleted, and its values are erased; set them again", key)
	case secret.IsMounted(key):
		edit.Undo = true
		r.Edits = append(r.Edits, edit)
	case secret.IsVariables(key):
		r.nameCredentials(edit, seen.Object.Fields)
	case admit.Sealed(key) && edit.Restores > 0:
		r.warn("%s has changed since, and stays as it is; `peer rollback %[1]s --to %d` restores its values", key, edit.Restores)
	case admit.Sealed(key), volume.Is(key) && exists:
		r.warn("%s has changed since, and stays as it is; `peer history %[1]s` lists its own revisions", key)
	case exists && seen.Kind.Table.RunsToEnd && !job.RunsLater(seen.Object.Fields) && job.Completed(seen.Object) && isOlder(edit, seen.Folded):
		r.keptJobs = append(r.keptJobs, seen.Object.Fields)
		r.warn("%s stays, like the data that it may have migrated; `peer rollback %[1]s --to %d` runs the earlier one", key, edit.Restores)
	default:
		if exists && !edit.Deletes() {
			rollback.CompleteRollout(seen.Object, edit.Fields)
		}
		edit.Undo = true
		r.Edits = append(r.Edits, edit)
	}
	return nil
}

// nameCredentials warns of the credentials that have another value now than in the edit of the project's secret.
func (r *restore) nameCredentials(edit peer.Edit, now api.Fields) {
	var names []string
	for _, name := range edit.Fields.Keys(secret.Values) {
		if at := api.Child(secret.Values, name); secret.NamesCredential(name) && edit.Fields[at] != now[at] {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return
	}

	remedy := fmt.Sprintf("`peer history %s` lists its own revisions", edit.Key)
	if edit.Restores > 0 {
		remedy = fmt.Sprintf("`peer rollback %s --to %d` restores its values", edit.Key, edit.Restores)
	}
	r.warn("%s has changed since, and its credentials stay as they are: %s; %s", edit.Key, strings.Join(names, ", "), remedy)
}

// isOlder reports whether an object first had the spec of an edit before it first had its current one. An older migration may fail on a
// newer schema, and would then keep the apps from starting.
func isOlder(edit peer.Edit, o *crdt.Object) bool {
	now, err := o.SpecAt(o.Heads()...)
	if err != nil || edit.Restores == 0 {
		return false
	}
	for rev, version := range o.Versions() {
		switch {
		case rev.Number == edit.Restores, maps.Equal(version.Spec(), edit.Fields):
			return true
		case maps.Equal(version.Spec(), now):
			return false
		}
	}
	return false
}

func (r *restore) deletesSourceOfKeptJob(e peer.Edit) bool {
	return e.Kind == peer.EditDelete && slices.ContainsFunc(r.keptJobs, func(spec api.Fields) bool {
		return len(pod.Effects(spec, e.Key, func(string) bool { return true })) > 0
	})
}

// nothingToDo returns the error for a target that differs in nothing that goes back. If it differs in objects that stay, their
// warnings have the remedy, since no other revision would bring them back either.
func (r *restore) nothingToDo(namespace string, outcomes []Outcome, target int) *api.Error {
	message := fmt.Sprintf("the project %s has the specs of revision %d already; nothing was changed", namespace, target+1)
	if len(r.Warnings) == 0 {
		message += ". " + furtherBack(namespace, outcomes, target)
	}
	for _, warning := range r.Warnings {
		message += "\n" + warning
	}
	return api.Errorf(api.Invalid, "%s", message)
}
