package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// This file describes recent changes by people. A valid spec may still not be the intended one.

const (
	// recentChange is how long a change is worth mentioning.
	recentChange = 24 * time.Hour
	// together is the time within which one command may write several objects.
	together = time.Second
	// maxRelated bounds the objects that are searched for changes and hints.
	maxRelated = 200
	// fieldRestart is the counter that `peer restart` raises.
	fieldRestart = "lifecycle.restart"
)

// change is a person's edit or restart of an object.
type change struct {
	act
	key     api.Key
	fields  []string
	creates bool
}

// lastChange returns the last edit or restart of an object by a person, or false.
func lastChange(s engine.Seen) (c change, ok bool) {
	if s.Folded == nil {
		return c, false
	}

	c.key = s.Object.Key
	c.act, ok = lastAct(s.Folded, func(r crdt.Rev) bool {
		c.fields, c.creates = nil, len(r.Parents) == 0
		for _, op := range r.Ops {
			if api.Below(op.Path, "spec") || op.Path == fieldRestart {
				c.fields = append(c.fields, op.Path)
			}
		}
		return len(c.fields) > 0 && isPerson(r.Author)
	})
	return c, ok
}

func isPerson(author string) bool { return api.Authors{By: []string{"user:*"}}.Has(author) }

// lastEdit describes the latest recent edit of some objects. It returns "" if there is none. found holds their findings.
func lastEdit(scene *lifecycle.Scene, objects []engine.Seen, found []finding.Finding) string {
	var last change
	var of engine.Seen
	for _, s := range objects {
		if c, ok := lastChange(s); ok && !c.creates && c.at.After(last.at) {
			last, of = c, s
		}
	}
	if scene.Now.Sub(last.at) > recentChange {
		return ""
	}

	if slices.Equal(last.fields, []string{fieldRestart}) {
		return fmt.Sprintf("%s restarted %s %s ago%s", last.author, last.key, scene.Ago(last.at), lostFiles(of, last, found))
	}

	sentence := fmt.Sprintf("%s changed %s of %s %s ago", last.author, finding.List(last.fields), last.key, scene.Ago(last.at))
	if len(last.fields) == 1 && !of.Kind.Table.Sealed {
		sentence += fromAndTo(of.Folded.Revs(), last)
	}
	if other := undone(of.Folded.Revs(), last); other == last.author {
		sentence += ", which undid an earlier change"
	} else if other != "" {
		sentence += ", which undid the change of " + other
	}
	return fmt.Sprintf("%s%s; see `peer history %s --diff`", sentence, lostFiles(of, last, found), last.key)
}

// lostFiles returns a clause about the files that new containers lack, or "". It suits a change that has replaced containers if
// something is missing now, and any restart of a workload without volumes of its own.
func lostFiles(of engine.Seen, last change, found []finding.Finding) string {
	restarts := slices.Contains(last.fields, fieldRestart)
	replaces := restarts || slices.ContainsFunc(last.fields, func(field string) bool { return api.Below(field, "spec.containers") })
	if (replaces && slices.ContainsFunc(found, missesData)) || (restarts && len(of.Object.Fields.Keys("spec.volumes")) == 0) {
		return "; new containers lack the files that the old ones wrote outside of volumes"
	}
	return ""
}

// missesData reports whether a finding is about a page, a file or a table that a program can't find.
func missesData(f finding.Finding) bool {
	quotes := func(text string) bool { return strings.Contains(strings.ToLower(f.Figures["line"]), text) }
	return f.Figures["status"] == "404" || slices.ContainsFunc([]string{"no such file", "no such table", "does not exist"}, quotes)
}

// write is a value that a field got. It is "" for a field that was removed or missing.
type write struct {
	value, author string
	at            time.Time
}

// writesOf returns the values that a field has had, the oldest first.
func writesOf(revs []crdt.Rev, field string) (writes []write) {
	for _, r := range revs {
		i := slices.IndexFunc(r.Ops, func(op crdt.Op) bool { return op.Path == field })
		switch {
		case i >= 0 && r.Refused == "":
			writes = append(writes, write{r.Ops[i].Value, r.Author, time.UnixMilli(crdt.Millis(r.HLC))})
		case len(r.Parents) == 0: // it was created without the field
			writes = append(writes, write{})
		}
	}
	return writes
}

// fromAndTo returns a clause with the values of a change's first field, or "" if they are long or may show a credential.
func fromAndTo(revs []crdt.Rev, last change) string {
	const longest = 160
	field := last.fields[0]
	writes := writesOf(revs, field)
	n := len(writes)
	if n < 2 || writes[n-1].author != last.author {
		return ""
	}

	clause := fmt.Sprintf(", from %s to %s", cmp.Or(writes[n-2].value, "nothing"), cmp.Or(writes[n-1].value, "nothing"))
	if len(clause) > longest || finding.MayShowCredential(field+clause) {
		return ""
	}
	return clause
}

// undone returns the author whose change of a field the last change has undone, or "".
func undone(revs []crdt.Rev, last change) string {
	for _, field := range last.fields {
		writes := writesOf(revs, field)
		if n := len(writes); n >= 3 && writes[n-1].value == writes[n-3].value {
			return writes[n-2].author
		}
	}
	return ""
}

// strayTwin reports an object of the same kind and name that was written to the default namespace after an object's last change.
func (e *Explainer) strayTwin(s engine.Seen) []finding.Finding {
	const lately = time.Hour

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
		if !ok || visited[todo[0]] || e.hidden(todo[0]) {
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

func includesPod(objects []engine.Seen) bool {
	return slices.ContainsFunc(objects, func(s engine.Seen) bool { return s.Kind.Table.HasContainers })
}

// involved returns the other servers that the errors of some objects may concern, with the objects that do their work.
func involved(e *Explainer, clients []engine.Seen) (list []engine.Seen) {
	known := map[api.Key]bool{}
	for _, s := range clients {
		known[s.Object.Key] = true
	}

	for _, client := range clients[:min(len(clients), maxRelated)] {
		for _, f := range affecting(e, client) {
			if f.Figures[finding.FigureInvolved] == "" || known[f.Because] {
				continue
			}
			for _, s := range e.related(f.Because) {
				if !known[s.Object.Key] {
					list, known[s.Object.Key] = append(list, s), true
				}
			}
		}
	}
	return list
}
