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
	// Seen holds the objects that were examined so far. It is sorted by key once none is left.
	Seen []engine.Seen
	left []api.Key
}

// NewExamination begins to examine the objects that the explainer's reader may see.
func NewExamination(e *Explainer) *Examination {
	x := &Examination{Explainer: e}

	// A workload evaluates its pods while they are decoded. Machines come first, since their problems explain others.
	var machines, others, pods []api.Key
	for _, key := range e.core.Existing() {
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
	x.left = slices.Concat(machines, others, pods)
	return x
}

// Done reports whether all objects were examined.
func (x *Examination) Done() bool { return len(x.left) == 0 }

// Next examines one more object. Call it between two turns of the core, unless the examination is done.
func (x *Examination) Next() {
	key := x.left[0]
	x.left = x.left[1:]

	if s, ok := x.see(key); ok && !Expelled(x.core, key) {
		x.Seen = append(x.Seen, s)
		x.Findings(key)
	}
	if x.Done() {
		slices.SortFunc(x.Seen, func(a, b engine.Seen) int { return a.Object.Key.Compare(b.Object.Key) })
	}
}
