package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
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
	faults map[api.Key]finding.Finding               // only of the objects that have one
	revs   map[api.Key][]crdt.Rev
	owned  map[api.Key][]finding.Finding
	found  map[api.Key][]finding.Finding // has a nil entry while the object's findings are computed, which ends cycles

	prepared map[api.Key]objectProblems

	pending    map[api.Key]bool // the objects whose faults are being searched
	spareChain []Link           // nil while it is borrowed
}

// New returns an explainer. Use it only between two turns of the core.
func New(c *peer.Core, in Input) *Explainer {
	e := &Explainer{
		core: c, unsaved: in.Unsaved, observed: map[api.Key][]finding.Finding{}, revs: map[api.Key][]crdt.Rev{},
		labels: map[string]map[string][]*lifecycle.Object{}, faults: map[api.Key]finding.Finding{},
		seen: map[api.Key]*engine.Seen{}, lists: map[api.Key][]*lifecycle.Object{}, found: map[api.Key][]finding.Finding{},
		owned: map[api.Key][]finding.Finding{}, pending: map[api.Key]bool{}, prepared: map[api.Key]objectProblems{}, hidden: in.Hidden,
	}
	if e.hidden == nil {
		e.hidden = func(api.Key) bool { return false }
	}
	for _, f := range in.Observed {
		if e.hidden(f.Object) {
			continue // it may quote the object's output
		}
		e.observed[f.Object] = append(e.observed[f.Object], f)
		if other := machineKey(f.OtherEnd); other.Name != "" && f.Code == finding.MachineCheck {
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
			s, ok := e.See(key)
			return subject(s), ok
		},
		Author: func(key api.Key, path string) string {
			s, _ := e.See(key)
			return authorOf(s, path)
		},
	}
	return e
}

// once returns a [lifecycle.Scene.Once] or a [lifecycle.Scene.Memo].
func once[V any]() func(any, func() V) V {
	known := map[any]V{}
	return func(key any, compute func() V) V {
		value, ok := known[key]
		if !ok {
			value = compute()
			known[key] = value
		}
		return value
	}
}

// Expect makes room for a number of objects. Call it before any other method.
func (e *Explainer) Expect(objects int) {
	e.seen, e.prepared = make(map[api.Key]*engine.Seen, objects), make(map[api.Key]objectProblems, objects)
	e.owned, e.found = make(map[api.Key][]finding.Finding, objects), make(map[api.Key][]finding.Finding, objects)
}

// Know passes objects that the caller has already seen, so that they are not evaluated again.
func (e *Explainer) Know(list []engine.Seen) {
	for i := range list {
		e.seen[list[i].Object.Key] = &list[i]
	}
}

// See returns an object as the explainer first saw it, or false if it did not exist.
func (e *Explainer) See(key api.Key) (engine.Seen, bool) {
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
