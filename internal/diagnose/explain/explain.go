package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Input holds the data for an explanation that the core lacks.
type Input struct {
	Now time.Time
	// Observed lists the machines' observations. A finding whose object has no name concerns all objects of its kind.
	Observed []finding.Finding
	// Unsaved is the reason why this machine can't write to its disk, or nil.
	Unsaved error
	// Hidden reports whether the reader may not read an object. An explanation names such an object, and says no more. It may be nil.
	Hidden func(api.Key) bool
}

// Explainer explains the objects of one core at one moment. It caches its lookups, so after the core's
// next turn its answers may be outdated.
type Explainer struct {
	core     *peer.Core
	scene    *lifecycle.Scene
	unsaved  error
	hidden   func(api.Key) bool
	observed map[api.Key][]finding.Finding
	affects  []func(*lifecycle.Scene, lifecycle.Subject) []finding.Finding

	seen   map[api.Key]*engine.Seen                  // nil for an object that does not exist
	keys   map[string]map[string][]api.Key           // by kind and namespace
	keysAt uint64                                    // the engine's version when keys was filled
	lists  map[api.Key][]*lifecycle.Object           // by kind and namespace
	labels map[string]map[string][]*lifecycle.Object // the pods, by namespace and label
	faults map[api.Key]*finding.Finding              // nil for an object without one
	revs   map[api.Key][]crdt.Rev
	found  map[api.Key][]finding.Finding // has a nil entry while the object's findings are computed, which ends cycles

	pending map[api.Key]bool // the objects whose findings are being computed
}

// New returns an explainer. Use it only between two turns of the core.
func New(c *peer.Core, in Input) *Explainer {
	e := &Explainer{
		core: c, unsaved: in.Unsaved, observed: map[api.Key][]finding.Finding{}, revs: map[api.Key][]crdt.Rev{},
		labels: map[string]map[string][]*lifecycle.Object{}, faults: map[api.Key]*finding.Finding{},
		seen: map[api.Key]*engine.Seen{}, lists: map[api.Key][]*lifecycle.Object{}, found: map[api.Key][]finding.Finding{},
		pending: map[api.Key]bool{}, hidden: in.Hidden,
	}
	if e.hidden == nil {
		e.hidden = func(api.Key) bool { return false }
	}
	for _, f := range in.Observed {
		if e.hidden(f.Object) {
			continue // it may quote the object's output
		}
		e.observed[f.Object] = append(e.observed[f.Object], f)
		if other := machineKey(f.Figures[finding.FigureOtherEnd]); other.Name != "" && f.Code == finding.MachineCheck {
			f.Severity = min(f.Severity, finding.Warning) // it is another machine's word
			e.observed[other] = append(e.observed[other], f)
		}
	}
	for _, k := range kinds.All() {
		if k.Explainer.Affects != nil {
			e.affects = append(e.affects, k.Explainer.Affects)
		}
	}

	past := pastResultsOf(e)
	e.scene = &lifecycle.Scene{
		Cluster: c.Cluster(nil), Now: in.Now, Self: c.Self().Name, Hidden: e.hidden,
		In: e.in, Edited: e.edited, Votes: c.Votes, Parse: kinds.Catalog().KeyFromString,
		Labelled: e.labelled, Observed: func(key api.Key) []finding.Finding { return e.observed[key] },
		Once: once[[]finding.Finding](), Memo: once[any](), LastFailure: past.lastFailure, Relapses: past.relapses,
		See: func(key api.Key) (lifecycle.Subject, bool) {
			s, ok := e.see(key)
			return subject(s), ok
		},
		Author: func(key api.Key, path string) string {
			s, _ := e.see(key)
			return authorOf(s, path)
		},
	}
	return e
}

// once returns a [lifecycle.Scene.Once] or a [lifecycle.Scene.Memo].
func once[V any]() func(any, func() V) V {
	known := map[any]V{}
	return func(key any, compute func() V) V {
		if _, ok := known[key]; !ok {
			known[key] = compute()
		}
		return known[key]
	}
}

// Know passes objects that the caller has already seen, so that they are not evaluated again.
func (e *Explainer) Know(list []engine.Seen) {
	for i := range list {
		e.seen[list[i].Object.Key] = &list[i]
	}
}

func (e *Explainer) see(key api.Key) (engine.Seen, bool) {
	s, known := e.seen[key]
	if !known {
		if fresh, ok := e.core.See(key); ok {
			s = &fresh
		}
		e.seen[key] = s
	}
	if s == nil {
		return engine.Seen{}, false
	}
	return *s, true
}

func (e *Explainer) in(kind, namespace string) []*lifecycle.Object {
	scope := api.Key{Kind: kind, Namespace: namespace}
	list, known := e.lists[scope]
	if known {
		return list
	}

	if version := engine.Version(e.core.Queries); version != e.keysAt { // an examination lasts for many turns
		e.keys, e.keysAt = map[string]map[string][]api.Key{}, version
	}
	if e.keys[kind] == nil {
		e.keys[kind] = engine.KeysByNamespace(e.core.Queries, kind)
	}
	keys := e.keys[kind][namespace]
	slices.SortFunc(keys, api.Key.Compare)
	for _, key := range keys {
		if o, ok := e.scene.Cluster.Object(key); ok && !o.Deleted {
			list = append(list, o)
		}
	}
	e.lists[scope] = list
	return list
}

func (e *Explainer) labelled(namespace string) map[string][]*lifecycle.Object {
	if e.labels[namespace] == nil {
		index := map[string][]*lifecycle.Object{}
		for _, o := range e.in("Pod", namespace) {
			for name, value := range o.Fields.Map("spec.labels") { // the order has no effect
				index[name+"="+value] = append(index[name+"="+value], o)
			}
		}
		e.labels[namespace] = index
	}
	return e.labels[namespace]
}

func subject(s engine.Seen) lifecycle.Subject {
	if s.Kind == nil {
		return lifecycle.Subject{}
	}
	return lifecycle.Subject{Object: s.Object, Kind: &s.Kind.Kind, Graph: s.Kind.Graph, Eval: s.Eval}
}

// Answer is the answer of `peer why`.
type Answer struct {
	Verdict lifecycle.State
	// Cause says what holds the object up, or else which goal it has reached.
	Cause finding.Finding
	// Chain leads from the object's goal to the cause.
	Chain []Link
	// Findings lists the other problems, the worst first.
	Findings []finding.Finding
	// Description summarizes the object, if its steps are done. It may be "".
	Description string
	// LastEdit describes a person's latest edit in the last day: of the object, of one that does its work, or of a server that their
	// errors may concern. It may be "".
	LastEdit string
}

// Why explains an object. It returns false if that does not exist.
func (e *Explainer) Why(key api.Key) (Answer, bool) {
	s, ok := e.see(key)
	if !ok {
		return Answer{}, false
	}

	e.scene.Asked = true
	related := e.related(key)
	servers := involved(e, related)
	related = slices.Concat(related, servers)
	related = related[:min(len(related), maxRelated)]
	a := Answer{Verdict: s.Eval.Verdict, Chain: e.chainOf(s)}
	own := e.Findings(key)
	a.LastEdit = lastEdit(e.scene, related, own)
	a.Findings = slices.Concat(own, alternatingEdits(e.scene, related), observedHints(e.scene, related, own))
	if !failsOutright(a.Chain, own) {
		a.Findings = append(a.Findings, busyMachines(e.scene, related, own)...)
	}
	if len(own) > 0 || len(a.Chain) > 0 {
		a.Findings = append(a.Findings, failedJobs(e, related)...)
	}
	inTrouble := len(a.Chain) > 0 || slices.ContainsFunc(own, isTrouble)
	if inTrouble {
		a.Findings = append(a.Findings, stoppedWorkloads(e, related, a.Chain)...)
	}
	if i := slices.IndexFunc(own, isTrouble); i >= 0 {
		a.Findings = slices.Concat(a.Findings, errorsOfOtherClients(e, related), changedJobs(e, related, own[i].Since, a.Findings))
	}
	a.Findings = append(a.Findings, findingsOfServers(e, servers, a.Findings)...)
	a.Findings = slices.Concat(a.Findings, unusedSources(e.core, e.scene, related), noticesOf(e.scene, servers, a.Findings))
	a.Findings = append(a.Findings, evidenceFor(e.scene, related, a.Findings)...)
	blocks := slices.IndexFunc(a.Findings, func(f finding.Finding) bool { return f.Blocks && f.Object == key })
	switch {
	case e.unsaved != nil && (len(a.Chain) > 0 || key == machineKey(e.scene.Self)):
		code := api.CodeOf(e.unsaved)
		a.Verdict, a.Chain = lifecycle.Blocked, nil
		a.Cause = finding.Finding{
			Code: code, Machine: e.scene.Self, Remedy: finding.ForCode(code),
			Sentence: fmt.Sprintf("%s: %s can't write: %v", key, e.scene.Self, e.unsaved),
		}
	case len(a.Chain) > 0:
		a.Cause = e.causeOf(s, a.Chain, maxDepth)
	case blocks >= 0:
		a.Verdict, a.Cause = lifecycle.Blocked, a.Findings[blocks]
	case Expelled(e.core, key):
		a.Cause = e.removed(key)
	default:
		a.Cause, a.Description = e.reached(s), description(e.core, e.scene, subject(s))
		if slices.ContainsFunc(own, func(f finding.Finding) bool { return f.Object == key && f.Figures[finding.FigureDoubt] != "" }) {
			a.Cause.Sentence += ", but recent requests to it have failed"
		}
	}

	a.Cause.Object = key
	a.Findings = append(a.Findings, deletedBeside(e, related, inTrouble, append([]finding.Finding{a.Cause}, a.Findings...))...)
	return a, true
}

// reached describes an object whose steps are done.
func (e *Explainer) reached(s engine.Seen) finding.Finding {
	key := s.Object.Key
	f := finding.Finding{Machine: s.Kind.MachineOf(s.Object), Sentence: fmt.Sprintf("%s is %s", key, Phase(s))}
	if f.Machine != "" && !s.Kind.Table.IsMachine {
		f.Sentence += " on " + f.Machine
	}

	if other, how := e.core.BoundDown(key); other != "" {
		f.Sentence += fmt.Sprintf("; it is bound to %s, which %s", other, how)
		if reason, known := stoppedOrDeleted(e, other); known {
			f.Sentence, f.Since, f.Remedy = f.Sentence+"; "+reason.Sentence, reason.Since, reason.Remedy
		}
	} else if act, ok := e.switchedOff(s); ok {
		f.Sentence += fmt.Sprintf("; %s set that target %s ago", act.author, e.scene.Ago(act.at))
		f.Since, f.Remedy = act.at, act.undo
	}
	return f
}

// Phase summarizes an object's state in one or two words, for lists.
func Phase(s engine.Seen) string {
	switch {
	case s.Eval.Silent != "":
		return "machine silent"
	case s.Object.Deleted:
		return "deleting"
	}
	if own := s.Kind.Explainer.Phase; own != nil {
		if words := own(subject(s)); words != "" {
			return words
		}
	}
	if s.Eval.Verdict == lifecycle.Converged {
		return s.Eval.Goal
	}

	switch trouble := s.Eval.Trouble(); trouble.State {
	case lifecycle.StateRetrying:
		return trouble.Step + " failed"
	case lifecycle.StateBlocked:
		return trouble.Step + " blocked"
	}
	for _, st := range s.Eval.Steps {
		switch st.State {
		case lifecycle.StateRunning, lifecycle.StateReady, lifecycle.StateUndoing:
			return cmp.Or(map[string]string{api.TargetReady: "not ready"}[st.Step], st.Step)
		}
	}
	return string(s.Eval.Verdict)
}

func machineKey(name string) api.Key { return api.Key{Kind: "Machine", Name: name} }
