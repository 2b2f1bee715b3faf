package explain

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/peer/engine"
)

// This file tells what people have lately changed. A valid spec may still be another than they meant.

const (
	// recentChange is how long a change is worth mentioning.
	recentChange = 24 * time.Hour
	// maxRelated bounds the objects that are searched for changes.
	maxRelated = 200
)

// change is a person's change of an object's spec.
type change struct {
	act
	key     api.Key
	fields  []string
	creates bool
}

// lastChange returns the last change of an object's spec by a person, or false.
func lastChange(s engine.Seen) (c change, ok bool) {
	if s.Folded == nil {
		return c, false
	}

	c.key = s.Object.Key
	c.act, ok = lastAct(s.Folded, func(r crdt.Rev) bool {
		c.fields, c.creates = nil, len(r.Parents) == 0
		for _, op := range r.Ops {
			if api.Below(op.Path, "spec") {
				c.fields = append(c.fields, op.Path)
			}
		}
		return r.IsRev && len(c.fields) > 0 && isPerson(r.Author)
	})
	return c, ok
}

func isPerson(author string) bool { return api.Authors{By: []string{"user:*"}}.Has(author) }

// lastEdit describes the latest recent edit of an object, or of one that does its work. It returns "" if there is none.
func (e *Explainer) lastEdit(key api.Key) string {
	var last change
	related := e.related(key)
	for _, s := range related[:min(len(related), maxRelated)] {
		if c, ok := lastChange(s); ok && !c.creates && c.at.After(last.at) {
			last = c
		}
	}
	if e.scene.Now.Sub(last.at) > recentChange {
		return ""
	}

	return fmt.Sprintf("%s changed %s of %s %s ago; see `peer history %s --diff`",
		last.author, finding.List(last.fields), last.key, e.scene.Ago(last.at), last.key)
}

// strayTwin reports an object of the same kind and name that was written to the default namespace after an object's last change.
func (e *Explainer) strayTwin(s engine.Seen) []finding.Finding {
	const together, lately = time.Second, time.Hour // one command may write both

	key := s.Object.Key
	other := api.Key{Kind: key.Kind, Namespace: api.DefaultNamespace, Name: key.Name}
	if _, exists := e.scene.Cluster.Object(other); !exists || key.Namespace == "" || key == other {
		return nil
	}

	twin, _ := e.see(other)
	own, _ := lastChange(s)
	theirs, ok := lastChange(twin)
	created, _ := e.edited(other)
	if !ok || twin.Object.Deleted || own.at.IsZero() || created.Sub(own.at) < together || e.scene.Now.Sub(created) > lately {
		return nil
	}
	return []finding.Finding{{
		Code: finding.TwinInDefault, Severity: finding.Notice, Since: created,
		Sentence: fmt.Sprintf("%s has not changed since %s wrote %s to the namespace default", key, theirs.author, other),
		Remedy: finding.Run("If that was meant for this one, apply it with namespace: "+key.Namespace+", and run %s.",
			"peer delete "+other.String()),
	}}
}

// related returns an object and those that do its work, the nearest first.
func (e *Explainer) related(key api.Key) (list []engine.Seen) {
	visited := map[api.Key]bool{}
	for todo := []api.Key{key}; len(todo) > 0; todo = todo[1:] {
		s, ok := e.see(todo[0])
		if !ok || visited[todo[0]] {
			continue
		}

		visited[todo[0]] = true
		list = append(list, s)
		for _, group := range e.supports(s) {
			todo = append(todo, group.Keys...)
		}
	}
	return list
}
