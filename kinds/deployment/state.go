package deployment

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
)

// state is all that a decision knows.
type state struct {
	Key api.Key
	ID  string
	reads
	lookups
	// Slots are the pods of the reads, in the order of their slots.
	Slots []slot
	// Last is the status that the last decision has recorded.
	Last status
}

// slot is a pod in its place.
type slot struct {
	Index int
	podState
	// Fallback is the template that a displaced pod still runs, if it can't start its own; see [withFallbacks].
	Fallback hash
}

// stateOf returns the state in a step's inputs, which lack the lookups.
func stateOf(in lifecycle.Inputs) state {
	s := state{Key: in.Key, ID: in.ID, reads: codec.Decode[reads](in.Fields), Last: codec.Decode[status](in.Previous)}
	for _, index := range slices.Sorted(maps.Keys(s.Pods)) {
		s.Slots = append(s.Slots, slot{Index: index, podState: s.Pods[index]})
	}
	return s
}

// podKey returns the key of a slot's pod, whether it exists or not.
func (s state) podKey(index int) api.Key {
	key := podset.Key(s.Key, s.ID, cmp.Or(s.Machines.Names[index], strconv.Itoa(index)))
	key.Name = cmp.Or(s.Pods[index].Name, key.Name)
	return key
}

func count(slots []slot, matches func(slot) bool) (n int) {
	for _, p := range slots {
		if matches(p) {
			n++
		}
	}
	return n
}
