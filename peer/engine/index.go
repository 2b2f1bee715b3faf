package engine

import "slices"

// index maps topics to objects.
type index map[string]map[*tracked]struct{}

func (ix index) add(topic string, t *tracked) {
	if topic == "" {
		return
	}
	if ix[topic] == nil {
		ix[topic] = map[*tracked]struct{}{}
	}
	ix[topic][t] = struct{}{}
}

func (ix index) remove(topic string, t *tracked) {
	delete(ix[topic], t)
	if len(ix[topic]) == 0 {
		delete(ix, topic)
	}
}

func (ix index) has(topic string, t *tracked) bool {
	_, ok := ix[topic][t]
	return ok
}

// sorted returns the objects of a topic, sorted by key.
func (ix index) sorted(topic string) []*tracked {
	list := make([]*tracked, 0, len(ix[topic]))
	for t := range ix[topic] {
		list = append(list, t)
	}
	sortTracked(list)
	return list
}

// existing is like sorted, without the objects that are known to be gone.
func (ix index) existing(topic string) (list []*tracked) {
	for t := range ix[topic] {
		if !t.stillGone() {
			list = append(list, t)
		}
	}
	sortTracked(list)
	return list
}

func sortTracked(list []*tracked) {
	slices.SortFunc(list, func(a, b *tracked) int { return compareRefs(a.ref, b.ref) })
}
