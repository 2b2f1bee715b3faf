package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// This file describes recent changes by people. A valid spec may still not be the intended one.

const (
	// recentChange is how long a change is worth mentioning.
	recentChange = 24 * time.Hour
	// maxPods bounds the pods whose history is read.
	maxPods = 200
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

// lastEdit describes the latest recent edit of some objects. It returns "" if there is none.
func lastEdit(scene *lifecycle.Scene, objects []engine.Seen) string {
	var last change
	var of engine.Seen
	for i, s := range objects {
		if i >= maxPods && s.Kind.Table.HasContainers {
			continue
		}
		if c, ok := lastChange(s); ok && !c.creates && c.at.After(last.at) {
			last, of = c, s
		}
	}
	if scene.Now.Sub(last.at) > recentChange {
		return ""
	}

	if slices.Equal(last.fields, []string{fieldRestart}) {
		return fmt.Sprintf("%s restarted %s %s ago", last.author, last.key, scene.Ago(last.at))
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
	return fmt.Sprintf("%s; see `peer history %s --diff`", sentence, last.key)
}

// write is a value that a field got. It is "" for a field that was removed or missing.
type write struct {
	value, author string
}

// writesOf returns the values that a field has had, the oldest first.
func writesOf(revs []crdt.Rev, field string) (writes []write) {
	for _, r := range revs {
		i := slices.IndexFunc(r.Ops, func(op crdt.Op) bool { return op.Path == field })
		switch {
		case i >= 0 && r.Refused == "":
			writes = append(writes, write{r.Ops[i].Value, r.Author})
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
