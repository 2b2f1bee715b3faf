package history

import (
	"os"

	"starling.dev/starling/feature/volumes/extents"
)

// Most of the pause for an aged database goes into listing extents. So a draft lists those of each object only once. Several cores would
// be slower, since XFS takes one lock for each extent.

// mostKnown bounds the extents that a draft remembers, to 24Mi of memory.
const mostKnown = 1 << 20

// knownMaps remembers the extents of parts.
type knownMaps struct {
	history *History
	maps    map[part]extents.Map
	count   int
}

// of is like [History.mapOf].
func (k *knownMaps) of(p part) (extents.Map, error) {
	m, isKnown := k.maps[p]
	if isKnown {
		return m, nil
	}
	m, err := k.history.mapOf(p)
	if err == nil && k.count < mostKnown {
		k.maps[p] = m
		k.count += len(m)
	}
	return m, err
}

func (k *knownMaps) forget(p part) { delete(k.maps, p) }

// update follows a change of some ranges in the object of a part, which is open. Before, that had the part was.
func (k *knownMaps) update(was, is part, object *os.File, ranges []extents.Range) error {
	m, isKnown := k.maps[was]
	k.forget(was)
	if !isKnown || was != is {
		return nil
	}
	for _, r := range ranges {
		inner, err := extents.Of(object, r)
		if err != nil {
			return err
		}
		m = m.Replace(r, inner)
	}
	k.maps[is] = m
	return nil
}
