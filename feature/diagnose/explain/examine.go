package explain

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/engine"
)

// Examination evaluates all objects, a few at a time, so that the core can take its turns in between. Its explainer keeps each
// object as it first saw it, so the result may mix states that are some moments apart.
type Examination struct {
	*Explainer
	// Seen holds the objects that were examined so far. It is sorted by key at the end.
	Seen []engine.Seen
	keys []api.Key
	next int // the number of steps that are done
}

// NewExamination begins to examine the objects that the explainer's reader may see.
func NewExamination(e *Explainer) *Examination {
	x := &Examination{Explainer: e}

	// A workload evaluates its pods while they are decoded. Machines come first, since their problems explain others.
	var machines, others, pods []api.Key
	existing := e.core.Existing()
	e.Expect(len(existing))
	for _, key := range existing {
		switch table := e.core.Catalog().Table(key.Kind); {
		case e.hidden(key):
		case table.IsMachine:
			machines = append(machines, key)
		case table.HasContainers:
			pods = append(pods, key)
		default:
			others = append(others, key)
		}
	}
	x.keys = slices.Concat(machines, others, pods)
	x.Seen = make([]engine.Seen, 0, len(x.keys))
	return x
}

// Steps returns how many calls of Next the examination takes: one for the findings of each object, and then one for its problems.
func (x *Examination) Steps() int { return 2 * len(x.keys) }

// Done reports whether all objects were examined.
func (x *Examination) Done() bool { return x.next == x.Steps() }

// Next takes one more step. Call it between two turns of the core, unless the examination is done.
func (x *Examination) Next() {
	if x.next < len(x.keys) {
		x.examine(x.keys[x.next])
	} else if i := x.next - len(x.keys); i < len(x.Seen) {
		x.Prepare(x.Seen[i])
	}

	x.next++
	if x.next == len(x.keys) {
		slices.SortFunc(x.Seen, func(a, b engine.Seen) int { return a.Object.Key.Compare(b.Object.Key) })
	}
}

func (x *Examination) examine(key api.Key) {
	if s, ok := x.See(key); ok && !Expelled(x.core, key) {
		x.Seen = append(x.Seen, s)
		x.Findings(key)
	}
}
