package lifecycle

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

// Explainer holds a kind's contributions to the answers of `peer why` and `peer status`. All its fields are optional.
type Explainer struct {
	// Batch says that the object's pods run to their end, so its effects outlast them.
	Batch bool
	// Codes documents the codes of the kind's findings, including those that machines observe.
	Codes []finding.Doc
	// Findings returns the problems of an object that its steps don't show.
	Findings func(*Scene, Subject) []finding.Finding
	// Affects returns the problems that objects of this kind cause for an object of any kind.
	Affects func(*Scene, Subject) []finding.Finding
	// Supports returns the other objects that do an object's work. It inherits their findings.
	Supports func(*Scene, Subject) []Support
	// Cause refines the general explanation of the step that holds up an object.
	Cause func(s *Scene, of Subject, step StepState, general finding.Finding) finding.Finding
	// Effect completes the cause that holds up an object with its consequences for that. The cause may lie with a child.
	Effect func(s *Scene, of Subject, cause finding.Finding) finding.Finding
	// Describe summarizes a converged object in a few clauses.
	Describe func(*Scene, Subject) []string
	// Remains is a clause that says what outlasts the deletion of an object, if that may surprise people.
	Remains string
	// Phase returns one or two words for an object's state, or "" if the general ones will do.
	Phase func(Subject) string
	// Serves reports whether an object does its work, although a step holds it up. That is then a warning, and not critical.
	Serves func(Subject) bool
	// Observed says that machines report findings about the kind's objects, although these are on no machine.
	Observed bool
	// ByExecutor lists the codes that the executor of an object reports, for a kind that is not Observed. No member is believed in that.
	ByExecutor []string
	// Everywhere says that every machine works for the kind's objects, and may observe their problems.
	Everywhere bool
}

// Support is a group of objects on which another one relies.
type Support struct {
	Keys []api.Key
	// Vital says that the object can't do its work if none of the group does. Otherwise it inherits warnings at most.
	Vital bool
}

// Subject is an object with its state, as one peer sees it.
type Subject struct {
	Object *Object
	Kind   *Kind
	Graph  *Graph
	Eval   Evaluation
}

// Works reports whether the object's steps are done, and its goal is not one at which it is down.
func (s Subject) Works() bool {
	return s.Eval.Verdict == Converged && !s.Object.Deleted && s.Eval.Goal != api.TargetStopped
}

// Scene is the cluster as the peer that explains sees it, at one moment.
type Scene struct {
	Cluster Cluster
	Now     time.Time
	// Self is the name of the peer's machine.
	Self string
	// Asked says that a person has run `peer why`. Otherwise each [finding.Hint] is dropped, so a kind need not compute any.
	Asked bool
	// Hidden reports whether the reader may not read an object. A sentence may name such an object, and say no more.
	Hidden func(api.Key) bool
	// See returns an object that exists or is being deleted.
	See func(api.Key) (Subject, bool)
	// In returns the objects of a kind in a namespace, sorted by key, without deleted ones. They must not be modified.
	In func(kind, namespace string) []*Object
	// Edited returns when an object was created, and when a field at or below one of the paths last got another value. Each is
	// zero if it did not happen.
	Edited func(key api.Key, paths ...string) (created, changed time.Time)
	// Author returns who last changed a field at or below a path, as in user:alice, or "".
	Author func(key api.Key, path string) string
	// LastFailure returns the latest failure of a step that the peer still remembers. The code is "" if there is none.
	LastFailure func(key api.Key, step string) (code, message string)
	// Relapses returns the relapses of a step that the peer still remembers, the oldest first. It may be nil.
	Relapses func(key api.Key, step string) []Relapse
	// Observed returns the machines' findings about an object. It must not be modified.
	Observed func(api.Key) []finding.Finding
	// Labelled returns the pods of a namespace, by each of their labels as a pair such as app=web. It must not be modified.
	Labelled func(namespace string) map[string][]*Object
	// Once returns the findings that compute gives, and calls that only once for each comparable key.
	Once func(key any, compute func() []finding.Finding) []finding.Finding
	// Memo is like Once, for a value of any type.
	Memo func(key any, compute func() any) any
	// Parse returns the key that a spec names, as in deployment/shop/db.
	Parse func(string) (api.Key, error)
	// Votes returns how many of the voters have recently found a machine silent.
	Votes func(machine string) (silent, of int)
}

// Relapse is a failure of a step whose previous result was a success.
type Relapse struct {
	// Machine has written both results. The object may have left it since.
	Machine       string
	Done, Failed  time.Time
	Code, Message string
}

// Fresh reports whether a machine has just observed a finding, as it does for `peer why`.
func (s *Scene) Fresh(f finding.Finding) bool { return s.Now.Sub(f.Observed) < time.Minute }

// Silence returns the finding that says why a machine is silent, if there is one.
func (s *Scene) Silence(machine string) (finding.Finding, bool) {
	for _, f := range s.Observed(api.Key{Kind: "Machine", Name: machine}) {
		if slices.Contains([]string{finding.PeerDead, finding.PeerMute, finding.PeerStopped, finding.PathBroken, api.DiskFailed}, f.Code) {
			return f, true
		}
	}
	return finding.Finding{}, false
}

// Ago returns the time since t, for a sentence.
func (s *Scene) Ago(t time.Time) string {
	d := max(s.Now.Sub(t), 0) // a clock may have been set back
	if d < time.Minute {
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
